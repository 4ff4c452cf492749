import Determinism
import NetworkTypes
import Testing

@testable import LinuxNetwork

@Suite("Fence messages")
struct FenceMessageTests {
  private let rules = FenceRules(of: GuardID(port: 7))

  @Test("the size of a renewal does not depend on the number of addresses, and it has one ACK")
  func renewal() throws {
    let vip = try #require(IPAddress("10.77.0.100"))
    let (limits, end) = (FenceDeadlines(timeout: 300, wallDeadline: 1), Instant(nanoseconds: 1))
    let sizes = [1, 256].map { count in
      var (leases, batch) = (FenceLeases(rules), NFTablesBatch(rules.inet))
      let addresses = Set(vip.series(count))
      let (lease, unassigned) = leases.renew(
        addresses, until: end, to: limits, closingAt: end, usesPackets: true, in: &batch)
      for address in unassigned { leases.assign(address, to: lease, in: &batch) }
      batch = NFTablesBatch(rules.inet)
      let renewal = leases.renew(
        addresses, until: end, to: limits, closingAt: end, usesPackets: true, in: &batch)
      #expect(renewal == (lease, []))
      #expect(batch.messages.filter(\.requestsAcknowledgement).count == 1)
      return batch.byteCount
    }
    #expect(sizes[0] == sizes[1])
  }

  @Test("no table is owned by a socket, which would make the fence fail open")
  func owner() {
    var batch = NFTablesBatch(rules.inet)
    rules.addTables(in: &batch)
    let tables = batch.messages.compactMap { NetlinkReply.all(in: $0.encoded(1))?.first }
      .filter { $0.type == 0x0a00 }
    #expect(tables.map { $0.attributes(after: 4).map(\.type) } == [[1], [1]])
  }
}

@Suite("Fence deadlines")
struct FenceDeadlinesTests {
  private func reading(wall: UInt64 = 5_000_000_000, boot: UInt64) -> FenceDeadlines.ClockReading {
    .init(wall: wall, boot: Instant(nanoseconds: boot))
  }

  @Test("neither limit exceeds the deadline minus the margin")
  func respectsMargin() {
    var random = SeededRandom(seed: 4)
    for _ in 0..<10_000 {
      let boot = random.below(1_000_000_000)
      let deadline = Instant(nanoseconds: random.below(2_000_000_000))
      let margin = TimeSpan(nanoseconds: random.below(50_000_000))
      let reading = reading(boot: boot)
      let left = Int64(deadline.nanoseconds) - Int64(margin.nanoseconds) - Int64(boot)
      let opening = FenceDeadlines(until: deadline, at: reading, margin: margin)
      guard let opening else {
        #expect(left < 1_000_000)
        continue
      }
      #expect(Int64(opening.timeout) == left / 1_000_000)
      #expect(opening.wallDeadline - reading.wall == opening.timeout * 1_000_000)
    }
  }

  @Test("a deadline in the past opens nothing")
  func past() {
    let opening = FenceDeadlines(
      until: Instant(nanoseconds: 1), at: reading(boot: 9_000_000_000), margin: .zero)
    #expect(opening == nil)
  }

  @Test("no opening lasts longer than its limit, whatever the deadline")
  func cappedTimeout() {
    let opening = FenceDeadlines(until: .distantFuture, at: reading(boot: 0), margin: .zero)
    #expect(opening?.timeout == Limits.maxOpenDuration.milliseconds)
  }

  @Test("a freeze between the two clock readings only shortens the deadline")
  func order() {
    // The result of `now()` after a 100 ms freeze between its two clock readings.
    let frozen = FenceDeadlines.ClockReading(
      wall: 5_000_000_000, boot: Instant(nanoseconds: 1_100_000_000))
    let opening = FenceDeadlines(
      until: Instant(nanoseconds: 1_300_000_000), at: frozen, margin: .zero)
    #expect(opening?.wallDeadline == 5_200_000_000)
  }
}

@Suite("Netlink latency tracker")
struct NetlinkLatencyTrackerTests {
  @Test("a single stall is ignored once there are a thousand samples")
  func percentile() {
    var times = NetlinkLatencyTracker()
    #expect(times.allowance == .zero)
    times.record(.milliseconds(7))
    for _ in 0..<998 { times.record(.microseconds(80)) }
    #expect(times.allowance == .milliseconds(7))
    times.record(.microseconds(80))
    #expect(times.allowance == .microseconds(80))
  }

  @Test("two stalls among a thousand calls count, and are forgotten after a thousand more")
  func oldSamplesExpire() {
    var times = NetlinkLatencyTracker()
    for _ in 0..<998 { times.record(.microseconds(80)) }
    times.record(.milliseconds(5))
    times.record(.milliseconds(6))
    #expect(times.allowance == .milliseconds(5))
    for _ in 0..<1000 { times.record(.microseconds(90)) }
    #expect(times.allowance == .microseconds(90))
  }

  @Test("the latency allowance is capped")
  func bound() {
    var times = NetlinkLatencyTracker()
    times.record(.seconds(3))
    #expect(times.allowance == Limits.maxCallAllowance)
  }
}
