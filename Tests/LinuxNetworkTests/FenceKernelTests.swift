import Determinism
import Glibc
import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Address fence")
  struct FenceKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    @Test(
      "repeated renewals with the same timeout keep the fence open",
      arguments: zip(addresses, [100, 20]))
    func renewals(text: String, count: Int) async throws {
      let vip = try #require(IPAddress(text))
      let (checks, failures) = try await NamespaceLab.run(hosts: 2) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        let observer = try VIPProber(of: vip, on: lab.hosts[1])
        // Send the same message each time: the handling of a changed timeout depends on the kernel
        // version.
        let opening = FenceDeadlines(timeout: 90, wallDeadline: .max)
        var (checks, failures) = (0, 0)
        for _ in 0..<count {
          try holder.fence.send(opening)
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
      #expect(checks > count / 4)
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
        _ = try holder.fence.open(until: BootClock.now() + .seconds(5))
        observed["open: neighbour"] = try client.isAnswered(about: vip)
        observed["open: client"] = try client.connect(to: vip, port: 7000, within: 500) != nil
        try holder.fence.close()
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
        return try (0..<5).map { _ in
          let deadline = BootClock.now() + .milliseconds(300)
          guard try holder.fence.open(until: deadline) else { return Int64.max }
          let observer = try VIPProber(of: vip, on: lab.hosts[1])
          let last = try observer.lastAnsweredProbeTime(until: deadline + .milliseconds(200))
          return Int64(last.nanoseconds / 1000) - Int64(deadline.nanoseconds / 1000)
        }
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
        let deadline = BootClock.now() + .milliseconds(100)
        let stale = try #require(
          FenceDeadlines(until: deadline, at: .now(), margin: holder.fence.margin))
        _ = NamespaceLab.wait(upTo: 1000) { BootClock.now() > deadline }
        try holder.fence.send(stale)
        let afterFreeze = try client.isAnswered(about: vip, within: 60)
        // Without its wall-clock deadline, the same message opens the fence for a full lease.
        let relative = FenceDeadlines(timeout: stale.timeout, wallDeadline: .max)
        try holder.fence.send(relative)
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
        // Clock readings are 50 ms apart, so every attempt appears to take that long.
        var clockReads: UInt64 = 0
        let slow = try host.withNamespace {
          try AddressFence(for: vip, on: .named("eth0")) {
            clockReads += 1
            return .init(
              wall: FenceDeadlines.ClockReading.now().wall,
              boot: boot + .milliseconds(50 * clockReads))
          }
        }
        let isOpen = try slow.open(until: boot + .seconds(2))
        let attempts = clockReads / 2
        withExtendedLifetime(holder) {}
        return (isOpen, attempts, try lab.hosts[1].isAnswered(about: vip))
      }
      #expect(observed == (false, UInt64(Limits.openAttempts), false))
    }

    @Test("a deadline in the past or within the margin leaves the fence closed")
    func tooLate() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let responses = try await NamespaceLab.run(hosts: 2) { lab in
        let (holder, client) = (try VIPHolder(vip, on: lab.hosts[0]), lab.hosts[1])
        _ = try holder.fence.open(until: BootClock.now() + .seconds(5))
        let isOpen = try holder.fence.open(until: BootClock.now() + .milliseconds(2))
        let isAnswered = try client.isAnswered(about: vip)
        return [isOpen, isAnswered, try holder.fence.open(until: Instant(nanoseconds: 0))]
      }
      #expect(responses == [false, false, false])
    }

    @Test("a closed fence drops outgoing packets from the VIP", arguments: addresses)
    func egress(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let received = try await NamespaceLab.run(hosts: 2) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        guard holder.fence.guardsEgress else { return [false, true] }
        let segment = try lab.hosts[0].withNamespace {
          try NeighborDiscoverySocket(for: vip, on: lab.hosts[0].interface())
        }
        let observer = try VIPProber(of: vip, on: lab.hosts[1])
        do { try segment.announce() } catch NetworkError.refused(_, ENOBUFS) {}  // dropped
        let whileClosed = try observer.receivesClaim(within: 100)
        _ = try holder.fence.open(until: BootClock.now() + .seconds(5))
        try segment.announce()
        return [whileClosed, try observer.receivesClaim(within: 100)]
      }
      #expect(received == [false, true])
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

    @Test("no other interface responds while the fence is closed", arguments: addresses)
    func secondInterface(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let observed = try await NamespaceLab.run(hosts: 2) { lab in
        try lab.addInterface("eth1", to: lab.hosts[0])
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        let whileClosed = try lab.hosts[1].responders(about: vip)
        _ = try holder.fence.open(until: BootClock.now() + .seconds(5))
        return (whileClosed.count, try lab.hosts[1].responders(about: vip).isEmpty)
      }
      #expect(observed == (0, false))
    }

    @Test("a reinstalled fence is closed, and one removal suffices")
    func reinstall() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let observed = try await NamespaceLab.run(hosts: 2) { lab in
        let (host, client) = (lab.hosts[0], lab.hosts[1])
        let crashed = try VIPHolder(vip, on: host)
        _ = try crashed.fence.open(until: BootClock.now() + .seconds(5))
        return try host.withNamespace {
          let fence = try AddressFence(for: vip, on: .named("eth0"))
          try fence.install()
          let isAnswered = try client.isAnswered(about: vip)
          return [
            isAnswered, try AddressFence.removeLeftovers(of: vip),
            try AddressFence.removeLeftovers(of: vip),
          ]
        }
      }
      #expect(observed == [false, true, false])
    }

    @Test("uninstalling a fence is idempotent")
    func uninstallTwice() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      try await NamespaceLab.run(hosts: 1) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try holder.lease.remove()
        try holder.fence.uninstall()
        try holder.fence.uninstall()
      }
    }

    @Test("closing a fence that was never installed fails")
    func neverInstalled() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let thrownError = try await NamespaceLab.run(hosts: 1) { lab in
        try lab.hosts[0].withNamespace {
          let fence = try AddressFence(for: vip, on: .named("eth0"))
          do {
            try fence.close()
            return nil as NetworkError?
          } catch { return error as? NetworkError }
        }
      }
      #expect(thrownError == .refused(operation: "close the nftables fence", code: ENOENT))
    }
  }
}
