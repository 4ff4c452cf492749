import Determinism
import Testing

@testable import SimulatedWorld

@Suite("The event queue")
struct EventQueueTests {
  @Test("event times are rounded up to the granularity, keeping insertion order")
  func granularity() {
    var queue = EventQueue<Int>(granularity: .nanoseconds(10))
    for (event, time) in [7, 20, 3, 11, 10].enumerated() {
      queue.add(event, at: Instant(nanoseconds: UInt64(time)))
    }
    var found: [(UInt64, Int)] = []
    while let (time, event) = queue.pop() { found.append((time.nanoseconds, event)) }
    #expect(found.map(\.0) == [10, 10, 10, 20, 20])
    #expect(found.map(\.1) == [0, 2, 4, 1, 3])
  }

  @Test("a process receives its deferred events before those that are due when it resumes")
  func deferred() {
    var queue = EventQueue<String>()
    let now = Instant(nanoseconds: 10)
    queue.add("a4", at: Instant(nanoseconds: 11))
    for event in ["b1", "a3", "b2"] { queue.add(event, at: now) }
    queue.add(deferred: ["a1", "a2"], at: now) { $0.hasPrefix("a") }
    var found: [String] = []
    while let (_, event) = queue.pop() { found.append(event) }
    #expect(found == ["b1", "b2", "a1", "a2", "a3", "a4"])
  }

  @Test("events are ordered by time, then by insertion")
  func order() {
    var random = SeededRandom(seed: 5)
    var queue = EventQueue<Int>()
    var expected: [(time: UInt64, event: Int)] = []
    var seen: [Int] = []
    for event in 0..<2000 {
      let time = random.below(300)
      queue.add(event, at: Instant(nanoseconds: time))
      expected.append((time, event))
      guard random.chance(1, in: 3) else { continue }
      // A pop between insertions must return the earliest queued event.
      let earliest = expected.indices.min { a, b in
        (expected[a].time, expected[a].event) < (expected[b].time, expected[b].event)
      }
      if let earliest { seen.append(expected.remove(at: earliest).event) }
      #expect(queue.pop()?.1 == seen.last)
    }
    let rest = expected.sorted { ($0.time, $0.event) < ($1.time, $1.event) }.map(\.event)
    var remaining: [Int] = []
    while let (_, event) = queue.pop() { remaining.append(event) }
    #expect(remaining == rest)
    #expect(queue.count == 0 && queue.next == nil)
  }
}

@Suite("Simulated node clocks")
struct NodeClockTests {
  @Test("the boot clock is monotonic and stays within its drift")
  func monotonic() {
    for drift in [-10_000, -1, 0, 7, 10_000] as [Int64] {
      let clock = NodeClock(drift: drift, origin: 500, wallOffset: 0)
      var before = clock.local(Instant(nanoseconds: 0))
      for step in 0..<3000 as Range<UInt64> {
        let now = Instant(nanoseconds: step * 333_333)
        let localTime = clock.local(now)
        #expect(localTime >= before)
        let elapsed = Int64(localTime.nanoseconds - 500)
        let error = elapsed - Int64(now.nanoseconds)
        #expect(abs(error) <= Int64(now.nanoseconds) * abs(drift) / 1_000_000 + 1)
        before = localTime
      }
    }
  }

  @Test("a timer fires at the first instant at which the local clock reaches its deadline")
  func inverse() {
    var random = SeededRandom(seed: 2)
    for drift in [-10_000, 0, 10_000] as [Int64] {
      let clock = NodeClock(drift: drift, origin: 12_345, wallOffset: 0)
      for _ in 0..<500 {
        let deadline = Instant(nanoseconds: 12_345 + random.below(60_000_000_000))
        let wake = clock.simulationTime(deadline)
        #expect(clock.local(wake) >= deadline)
        if wake.nanoseconds > 0 {
          let earlier = Instant(nanoseconds: wake.nanoseconds - 1)
          #expect(clock.local(earlier) < deadline)
        }
      }
    }
    let clock = NodeClock(drift: 3, origin: 0, wallOffset: 0)
    #expect(clock.simulationTime(.distantFuture) == .distantFuture)
  }
}
