internal import Determinism

/// A priority queue of scheduled events, ordered by time and then by insertion. The binary heap
/// holds only small keys, each of which refers to an event stored outside the heap.
///
/// Times are rounded up to `granularity`, which models a busy event loop that handles its inputs in
/// batches.
struct EventQueue<Event> {
  private struct HeapKey {
    let time: UInt64
    let order: UInt64
    let slot: Int

    func precedes(_ other: HeapKey) -> Bool {
      time != other.time ? time < other.time : order < other.order
    }
  }

  private var heap: [HeapKey] = []
  private var slots: [Event?] = []
  private var free: [Int] = []
  private var order: UInt64 = 0

  private let granularity: UInt64

  init(granularity: TimeSpan = .nanoseconds(1)) {
    self.granularity = max(1, granularity.nanoseconds)
  }

  var count: Int { heap.count }

  /// Rounds a time up to the queue's granularity.
  func rounded(_ time: Instant) -> Instant {
    guard granularity > 1 else { return time }
    return Instant(nanoseconds: (time.nanoseconds + granularity - 1) / granularity * granularity)
  }

  /// When the next event is due.
  var next: Instant? { heap.first.map { Instant(nanoseconds: $0.time) } }

  mutating func add(_ event: Event, at time: Instant) {
    let slot: Int
    if let reused = free.popLast() {
      slot = reused
      slots[slot] = event
    } else {
      slot = slots.count
      slots.append(event)
    }
    heap.append(HeapKey(time: rounded(time).nanoseconds, order: order, slot: slot))
    order += 1
    siftUp(heap.count - 1)
  }

  /// Adds the events that a suspended process missed, ahead of its other events that are due `now`.
  /// Otherwise, the end of a connection could overtake a request on that connection.
  mutating func add(deferred: [Event], at now: Instant, before isLater: (Event) -> Bool) {
    var due: [Event] = []
    while next == rounded(now), let (_, event) = pop() { due.append(event) }
    for event in due.filter({ !isLater($0) }) + deferred + due.filter(isLater) {
      add(event, at: now)
    }
  }

  mutating func pop() -> (Instant, Event)? {
    guard let first = heap.first else { return nil }
    let last = heap.removeLast()
    if !heap.isEmpty {
      heap[0] = last
      siftDown()
    }
    guard let event = slots[first.slot].take() else {
      preconditionFailure("EventQueue: an empty slot")
    }
    free.append(first.slot)
    return (Instant(nanoseconds: first.time), event)
  }

  private mutating func siftUp(_ start: Int) {
    var child = start
    let key = heap[child]
    while child > 0 {
      let parent = (child - 1) / 2
      guard key.precedes(heap[parent]) else { break }
      heap[child] = heap[parent]
      child = parent
    }
    heap[child] = key
  }

  private mutating func siftDown() {
    var parent = 0
    let key = heap[0]
    while true {
      var child = 2 * parent + 1
      guard child < heap.count else { break }
      if child + 1 < heap.count, heap[child + 1].precedes(heap[child]) { child += 1 }
      guard heap[child].precedes(key) else { break }
      heap[parent] = heap[child]
      parent = child
    }
    heap[parent] = key
  }
}
