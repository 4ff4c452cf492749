import Determinism
import NetworkTypes
import Testing

@testable import ClusterAdmin
@testable import kvctl

@Suite("Address holder tracking")
struct AddressHolderTrackerTests {
  private let one: HardwareAddress
  private let two: HardwareAddress

  init() throws {
    one = try #require(HardwareAddress("02:00:00:00:00:01"))
    two = try #require(HardwareAddress("02:00:00:00:00:02"))
  }

  private func at(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: milliseconds * 1_000_000)
  }

  /// Simulates a probe every 10 ms. `responders` returns the hosts that reply at a given time.
  private func probe(
    _ tracker: inout AddressHolderTracker, from start: UInt64, to end: UInt64,
    _ responders: (UInt64) -> [HardwareAddress]
  ) -> [AddressHolderTracker.HolderChangeEvent] {
    var observations: [AddressHolderTracker.HolderChangeEvent] = []
    for now in stride(from: start, to: end, by: 10) {
      tracker.recordProbe()
      for holder in responders(now) {
        observations += tracker.recordClaim(holder, isResponse: true, at: at(now))
      }
    }
    return observations
  }

  @Test("a steady holder is reported once")
  func steady() {
    var tracker = AddressHolderTracker()
    #expect(probe(&tracker, from: 0, to: 1000) { _ in [one] } == [.held(by: one, at: at(0))])
    #expect(tracker.queries == 100 && tracker.frames == 100 && tracker.overlaps == 0)
    #expect(tracker.end(at: at(1000)).isEmpty)
  }

  @Test("a move without a gap is a move, and no second holder")
  func move() {
    var tracker = AddressHolderTracker()
    _ = probe(&tracker, from: 0, to: 100) { _ in [one] }
    let observations = probe(&tracker, from: 100, to: 300) { _ in [two] }
    #expect(
      observations == [.moved(from: one, to: two, at: at(100), silence: .milliseconds(10))])
    #expect(tracker.moves == 1 && tracker.overlaps == 0 && tracker.absences.isEmpty)
  }

  @Test("moving away and later back counts as two moves")
  func moveAndReturn() {
    var tracker = AddressHolderTracker()
    _ = probe(&tracker, from: 0, to: 600) { (200..<400).contains($0) ? [two] : [one] }
    #expect(tracker.moves == 2 && tracker.overlaps == 0)
  }

  @Test("two replies to one probe are an overlap")
  func bothAnswer() {
    var tracker = AddressHolderTracker()
    _ = probe(&tracker, from: 0, to: 100) { _ in [one] }
    tracker.recordProbe()
    _ = tracker.recordClaim(one, isResponse: true, at: at(100))
    let observations = tracker.recordClaim(two, isResponse: true, at: at(101))
    #expect(observations.contains(.twoHolders(one, two, from: at(100), until: at(101))))
    #expect(tracker.overlaps == 1)
  }

  @Test("a reply and then the successor's announcement within one probe are a move")
  func announcedAtOnce() {
    var tracker = AddressHolderTracker()
    _ = probe(&tracker, from: 0, to: 100) { _ in [one] }
    tracker.recordProbe()
    _ = tracker.recordClaim(one, isResponse: true, at: at(100))
    _ = tracker.recordClaim(two, isResponse: false, at: at(105))
    _ = probe(&tracker, from: 110, to: 300) { _ in [two] }
    #expect(tracker.moves == 1 && tracker.overlaps == 0)
  }

  @Test("a frame of the old holder after the first of the new one is a second holder")
  func lateFrame() {
    var tracker = AddressHolderTracker()
    _ = probe(&tracker, from: 0, to: 100) { _ in [one] }
    _ = probe(&tracker, from: 100, to: 500) { _ in [two] }
    tracker.recordProbe()
    #expect(tracker.overlaps == 0)
    _ = tracker.recordClaim(two, isResponse: true, at: at(500))
    _ = tracker.recordClaim(one, isResponse: false, at: at(503))
    tracker.recordProbe()
    let observations = tracker.recordClaim(two, isResponse: true, at: at(510))
    #expect(observations == [.twoHolders(one, two, from: at(500), until: at(510))])
  }

  @Test("an overlap is detected within two probes and counted once")
  func random() {
    var random = SeededRandom(seed: 7)
    for _ in 0..<200 {
      var tracker = AddressHolderTracker()
      let begin = 10 * (1 + random.below(20))
      let observations = probe(&tracker, from: 0, to: 1000) { now in
        guard now >= begin else { return [one] }
        return random.chance(1, in: 2) ? [one, two] : [two, one]
      }
      let found = observations.compactMap { observation -> Instant? in
        if case .twoHolders(_, _, _, let until) = observation { until } else { nil }
      }
      #expect(found.count == 1 && tracker.overlaps == 1)
      #expect(found.allSatisfy { $0 <= at(begin + 10) })
    }
  }

  @Test("separate overlaps are counted separately")
  func separateOverlaps() {
    var tracker = AddressHolderTracker()
    _ = probe(&tracker, from: 0, to: 900) { now in
      (300..<400).contains(now) || (600..<700).contains(now) ? [one, two] : [one]
    }
    #expect(tracker.overlaps == 2)
  }

  @Test("one lost reply is ignored; two in a row are an outage")
  func absence() {
    var tracker = AddressHolderTracker()
    let observations = probe(&tracker, from: 0, to: 1000) { now in
      now == 200 || (now >= 500 && now < 900) ? [] : [one]
    }
    #expect(
      observations == [.held(by: one, at: at(0)), .noHolder(from: at(490), until: at(900))])
    #expect(tracker.absences == [.milliseconds(410)])
    #expect(
      tracker.histogram.reduce(0, +) == 1 && tracker.lines.last?.contains("<= 500 ms") == true)
  }

  @Test("an outage that is ongoing at the end is counted")
  func ongoingAbsence() {
    var tracker = AddressHolderTracker()
    _ = probe(&tracker, from: 0, to: 500) { $0 < 100 ? [one] : [] }
    #expect(tracker.end(at: at(500)) == [.noHolder(from: at(90), until: at(500))])
  }

  @Test("the IP address is extracted from a VIP with a port or prefix length")
  func host() {
    for text in ["10.77.0.100", "10.77.0.100:7379", "10.77.0.100/32"] {
      #expect(IPAddress.host(of: text)?.description == "10.77.0.100")
    }
    for text in ["fd77::100", "fd77::100/128", "[fd77::100]:7379"] {
      #expect(IPAddress.host(of: text)?.description == "fd77::100")
    }
    #expect(IPAddress.host(of: "cluster.example:7379") == nil)
  }
}
