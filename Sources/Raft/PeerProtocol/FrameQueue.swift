/// An array-backed FIFO queue. Dequeued elements are removed from the array once they outnumber the
/// queued ones, so enqueuing and dequeuing take amortized O(1) time.
struct FrameQueue: Sendable {
  /// A frame and its estimated size, cached because computing it iterates over an append's entries.
  struct QueuedFrame: Sendable {
    let frame: PeerFrame
    let size: Int
  }

  private var items: [QueuedFrame?] = []
  private var head = 0

  var count: Int { items.count - head }
  var isEmpty: Bool { count == 0 }

  mutating func append(_ item: QueuedFrame) { items.append(item) }

  mutating func popFirst() -> QueuedFrame? {
    guard head < items.count else { return nil }
    let item = items[head]
    items[head] = nil
    head += 1
    if head == items.count {
      items.removeAll(keepingCapacity: head <= 64)
      head = 0
    } else if head > 64, head * 2 > items.count {
      items.removeFirst(head)
      head = 0
    }
    return item
  }
}
