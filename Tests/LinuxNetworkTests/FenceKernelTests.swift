import Determinism
import Glibc
import NetworkTypes
import ProcessSupport
import TestTraits
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Address fence")
  struct FenceKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    @Test(
      "repeated renewals with the same timeout keep the fence open",
      arguments: zip(addresses, [TestLength.choose(30, long: 100), 20]))
    func renewals(text: String, count: Int) async throws {
      let vip = try #require(IPAddress(text))
      let (checks, failures) = try await NamespaceLab.run(hosts: 2) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        let observer = try VIPProber(of: vip, on: lab.hosts[1])
        try holder.open()
        // Send the same message each time: the handling of a changed timeout depends on the kernel
        // version.
        let opening = FenceDeadlines(timeout: 90, wallDeadline: .max)
        var (checks, failures) = (0, 0)
        for _ in 0..<(20 * count) where checks < count {
          try holder.send(opening)
          let renewed = BootClock.now()
          // An element that was not renewed would be gone before the next renewal brings it back.
          _ = NamespaceLab.wait(upTo: 1000) { BootClock.now().since(renewed) > .milliseconds(50) }
          let isAnswered = try observer.isAnswered(within: 30)
          // Discard the sample if a scheduling delay brought it close to the timeout.
          guard BootClock.now().since(renewed) < .milliseconds(85) else { continue }
          checks += 1
          failures += isAnswered ? 0 : 1
        }
        return (checks, failures)
      }
      #expect(failures == 0)
      #expect(checks == count)
    }

    @Test(
      "neighbors and clients get a response only while the fence is open", arguments: addresses
    )
    func closedAndOpen(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let observed = try await NamespaceLab.run(hosts: 2) { lab in
        let (server, client) = (lab.hosts[0], lab.hosts[1])
        let holder = try VIPHolder(vip, on: server)
        let listener = try server.listen(on: vip, port: 7000)
        var observed: [String: Bool] = [:]
        observed["shut: neighbour"] = try client.isAnswered(about: vip)
        try holder.open()
        observed["open: neighbour"] = try client.isAnswered(about: vip)
        observed["open: client"] = try client.connect(to: vip, port: 7000, within: 500) != nil
        try holder.close()
        // The client still has the MAC address cached, so its SYN is really sent.
        observed["shut again: client"] = try client.connect(to: vip, port: 7000, within: 150) != nil
        observed["shut again: neighbour"] = try client.isAnswered(about: vip)
        withExtendedLifetime(listener) {}
        return observed
      }
      #expect(
        observed == [
          "shut: neighbour": false, "open: neighbour": true, "open: client": true,
          "shut again: client": false, "shut again: neighbour": false,
        ])
    }

    @Test(
      "an unrenewed fence closes by its deadline, and not much earlier", arguments: addresses)
    func expiry(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let lateness = try await NamespaceLab.run(hosts: 2) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        var lateness: [Int64] = []
        for _ in 0..<40 {
          let deadline = BootClock.now() + .milliseconds(300)
          // A scheduling delay can use up the lease before the fence opens.
          guard try holder.open(until: deadline) else { continue }
          let observer = try VIPProber(of: vip, on: lab.hosts[1])
          let last = try observer.lastAnsweredProbeTime(until: deadline + .milliseconds(200))
          lateness.append(Int64(last.nanoseconds / 1000) - Int64(deadline.nanoseconds / 1000))
          if lateness.count >= 5, lateness.contains(where: { $0 > -60_000 }) { break }
        }
        return lateness
      }
      // In microseconds. A probe sent at or after the deadline is never answered. One sent 60 ms
      // earlier is, unless the prober was descheduled at that moment.
      #expect(lateness.allSatisfy { $0 < 0 }, "\(lateness)")
      #expect(lateness.contains { $0 > -60_000 }, "\(lateness)")
    }

    @Test("deadlines computed before a freeze do not open the fence after the lease")
    func freeze() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let answered = try await NamespaceLab.run(hosts: 2) { lab in
        let (holder, client) = (try VIPHolder(vip, on: lab.hosts[0]), lab.hosts[1])
        try holder.open()
        let deadline = BootClock.now() + .seconds(1)
        let stale = try #require(
          FenceDeadlines(until: deadline, at: .now(), margin: holder.ruleset.margin))
        _ = NamespaceLab.wait(upTo: 2000) { BootClock.now() > deadline }
        try holder.send(stale)
        let afterFreeze = try client.isAnswered(about: vip, within: 60)
        // Without its wall-clock deadline, the same message opens the fence for a full lease.
        let relative = FenceDeadlines(timeout: stale.timeout, wallDeadline: .max)
        try holder.send(relative)
        return [afterFreeze, try client.isAnswered(about: vip, within: 60)]
      }
      #expect(answered == [false, true])
    }

    @Test("a renewal that took longer than its lease is rolled back")
    func lateCall() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let observed = try await NamespaceLab.run(hosts: 2) { lab in
        let host = lab.hosts[0]
        let holder = try VIPHolder(vip, on: host)
        let boot = BootClock.now()
        // Clock readings are 300 ms apart, which is more than any retry allows for.
        var clockReads: UInt64 = 0
        holder.ruleset.clocks = {
          clockReads += 1
          return .init(
            wall: FenceDeadlines.ClockReading.now().wall,
            boot: boot + .milliseconds(300 * clockReads))
        }
        let isOpen = try holder.open(until: boot + .seconds(2))
        let attempts = clockReads / 2
        withExtendedLifetime(holder) {}
        return (isOpen, attempts, try lab.hosts[1].isAnswered(about: vip))
      }
      #expect(observed == (false, UInt64(Limits.openAttempts), false))
    }

    @Test("slow calls shorten an opening instead of failing it")
    func slowCalls() async throws {
      try await NamespaceLab.run(hosts: 1, "10.77.0.100") { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        var time = BootClock.now()
        let deadline = time + .seconds(2)
        holder.ruleset.clocks = {
          time = time + .milliseconds(50)
          return .init(wall: 1, boot: time)
        }
        try lab.check(holder.open(until: deadline), "it opens")
        time = Instant(nanoseconds: deadline.nanoseconds - 100_000_000)
        try lab.check(holder.ruleset.isClosed(vip), "it closes at least one call early")
      }
    }

    @Test("a deadline in the past or within the margin leaves the fence closed")
    func tooLate() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let responses = try await NamespaceLab.run(hosts: 2) { lab in
        let (holder, client) = (try VIPHolder(vip, on: lab.hosts[0]), lab.hosts[1])
        try holder.open()
        let isOpen = try holder.open(until: BootClock.now() + .milliseconds(2))
        let isAnswered = try client.isAnswered(about: vip)
        return [isOpen, isAnswered, try holder.open(until: Instant(nanoseconds: 0))]
      }
      #expect(responses == [false, false, false])
    }

    @Test("the timeout closes the fence after the wall clock is set back", arguments: addresses)
    func clockStep(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        holder.ruleset.clocks = { .init(wall: .max / 2, boot: BootClock.now()) }
        try lab.check(holder.open(until: BootClock.now() + .seconds(1)), "it opens")
        try lab.check(lab.hosts[1].canReach(vip) && !holder.ruleset.isClosed(vip), "it is open")
        usleep(1_000_000)
        try lab.check(!lab.hosts[1].canReach(vip) && holder.ruleset.isClosed(vip), "it is closed")
        try lab.check(!lab.hosts[1].isAnswered(about: vip), "probes get no response")
      }
    }

    @Test(
      "a closed fence stops an established connection both ways", arguments: addresses,
      [false, true])
    func established(text: String, isFull: Bool) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try holder.install(full: isFull)
        try holder.open()
        let connection = try LabConnection(
          from: lab.hosts[1], to: vip, lab.hosts[0].listen(on: vip, port: 80))
        try lab.check(connection.deliveries() == [true, true], "data passes")
        try holder.close()
        try lab.check(connection.deliveries() == [false, false], "no data passes")
      }
    }

    @Test("the host's own address stays reachable while the fence is closed", arguments: addresses)
    func realAddress(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let isReachable = try await NamespaceLab.run(hosts: 2) { lab in
        let hostAddress = try #require(IPAddress(text.contains(":") ? "fd77::1" : "10.77.0.1"))
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        let listener = try lab.hosts[0].listen(on: hostAddress, port: 7000)
        let connection = try lab.hosts[1].connect(to: hostAddress, port: 7000, within: 1000)
        withExtendedLifetime((listener, holder)) {}
        return connection != nil
      }
      #expect(isReachable)
    }

    @Test("no interface added later responds while the fence is closed", arguments: addresses)
    func secondInterface(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let observed = try await NamespaceLab.run(hosts: 2) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try lab.addInterface("eth1", to: lab.hosts[0])
        try lab.hosts[0].ip("link set eth1 down", "link set eth1 name lan1", "link set lan1 up")
        let whileClosed = try lab.hosts[1].responders(about: vip)
        try holder.open()
        return (whileClosed.count, try lab.hosts[1].responders(about: vip).isEmpty)
      }
      #expect(observed == (0, false))
    }

    @Test("an update keeps a fence open, a replacement closes it, and no rules leave no table")
    func reinstall() async throws {
      try await NamespaceLab.run(hosts: 2, "10.77.0.100") { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try holder.open()
        try holder.install(full: false)
        try lab.check(lab.hosts[1].isAnswered(about: vip), "it is still open")
        try holder.install(replacing: true)
        try lab.check(!lab.hosts[1].isAnswered(about: vip), "it is closed")
        for _ in 0..<2 { try holder.ruleset.install([], replacing: false) }
        try lab.check(lab.hosts[0].sh("nft list tables") == "", "no table is left")
        try lab.check((try? holder.open()) == nil, "a missing fence cannot be opened")
      }
    }

    @Test("addresses that shared a lease expire and close separately", arguments: addresses)
    func sharedLease(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let holder = try VIPHolder(standbyFor: vip, on: lab.hosts[0])
        let (ruleset, all) = (holder.ruleset, vip.series(2048))
        try ruleset.install(all.map { .init($0, isFullFence: true) }, replacing: true)
        let sample = [all[0], all[1], all[2], all[2047]]
        for address in sample {
          try holder.addresses.add(address, to: holder.interface, seconds: 60)
        }
        func open(_ addresses: ArraySlice<IPAddress>, for span: TimeSpan) throws {
          let deadline = BootClock.now() + span
          let wait = try NamespaceLab.wait(upTo: 10_000) {
            try ruleset.open(addresses.map { ($0, deadline) }).isEmpty
          }
          try lab.check(wait != nil, "they open")
        }
        func answers() throws -> [Bool] {
          try sample.map { try lab.hosts[1].isAnswered(about: $0) }
        }
        try open(all[...], for: .seconds(50))
        try lab.check(answers() == [true, true, true, true], "all are open")
        try open(all[0...1], for: .milliseconds(500))
        try open(all[1...1], for: .seconds(50))
        try ruleset.close([all[2]])
        usleep(500_000)
        try lab.check(answers() == [false, true, false, true], "each has its own state")
        try ruleset.close(all)
        try lab.check(answers() == [false, false, false, false], "all are closed")
        try lab.hosts[0].sh("test $(nft list ruleset | grep -c -e lease_ -e open_) = 0")
      }
    }
  }
}
