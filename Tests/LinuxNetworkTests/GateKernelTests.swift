import Determinism
import Glibc
import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Gate")
  struct GateKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    @Test(
      "a hundred renewals with the same timeout keep the gate open",
      arguments: zip(addresses, [100, 20]))
    func renewals(text: String, count: Int) async throws {
      let vip = try #require(IPAddress(text))
      let (checks, failures) = try await Lab.run(hosts: 2) { lab in
        let holder = try Holder(vip, on: lab.hosts[0])
        let observer = try Observer(of: vip, on: lab.hosts[1])
        // The same message each time: what a kernel makes of another timeout depends on its age.
        let opening = GateOpening(timeout: 90, wallDeadline: .max)
        var (checks, failures) = (0, 0)
        for _ in 0..<count {
          try holder.gate.send(opening)
          let renewed = BootClock.now()
          // An element that was not renewed would be gone before the next renewal brings it back.
          _ = Lab.wait(upTo: 1000) { BootClock.now().since(renewed) > .milliseconds(50) }
          let isAnswered = try observer.isAnswered(within: 30)
          // A machine that was busy meanwhile proves nothing.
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
      "a shut gate answers neither a neighbour nor a client, an open one both", arguments: addresses
    )
    func shutAndOpen(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let seen = try await Lab.run(hosts: 2) { lab in
        let (server, client) = (lab.hosts[0], lab.hosts[1])
        let holder = try Holder(vip, on: server)
        let listener = try server.listen(on: vip, port: 7000)
        var seen: [String: Bool] = [:]
        seen["shut: neighbour"] = try client.isAnswered(about: vip)
        _ = try holder.gate.open(until: BootClock.now() + .seconds(5))
        seen["open: neighbour"] = try client.isAnswered(about: vip)
        seen["open: client"] = try client.connect(to: vip, port: 7000, within: 500) != nil
        try holder.gate.shut()
        // The client still knows the MAC, so that its SYN does leave.
        seen["shut again: client"] = try client.connect(to: vip, port: 7000, within: 150) != nil
        seen["shut again: neighbour"] = try client.isAnswered(about: vip)
        withExtendedLifetime(listener) {}
        return seen
      }
      #expect(
        seen == [
          "shut: neighbour": false, "open: neighbour": true, "open: client": true,
          "shut again: client": false, "shut again: neighbour": false,
        ])
    }

    @Test(
      "a gate that nobody renews shuts by its deadline, and not much before", arguments: addresses)
    func expiry(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let lateness = try await Lab.run(hosts: 2) { lab in
        let holder = try Holder(vip, on: lab.hosts[0])
        return try (0..<5).map { _ in
          let deadline = BootClock.now() + .milliseconds(300)
          guard try holder.gate.open(until: deadline) else { return Int64.max }
          let observer = try Observer(of: vip, on: lab.hosts[1])
          let last = try observer.lastQuestionAnswered(until: deadline + .milliseconds(200))
          return Int64(last.nanoseconds / 1000) - Int64(deadline.nanoseconds / 1000)
        }
      }
      // Microseconds. What is asked at the deadline or later is never answered; what is asked
      // 60 ms before is, unless the observer was not let run just then.
      #expect(lateness.allSatisfy { $0 < 0 }, "\(lateness)")
      #expect(lateness.contains { $0 > -60_000 }, "\(lateness)")
    }

    @Test("what was computed before a freeze opens nothing after the lease")
    func freeze() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let answered = try await Lab.run(hosts: 2) { lab in
        let (holder, client) = (try Holder(vip, on: lab.hosts[0]), lab.hosts[1])
        let deadline = BootClock.now() + .milliseconds(100)
        let stale = try #require(
          GateOpening(until: deadline, at: .now(), slop: holder.gate.slop))
        _ = Lab.wait(upTo: 1000) { BootClock.now() > deadline }
        try holder.gate.send(stale)
        let afterFreeze = try client.isAnswered(about: vip, within: 60)
        // The same message without its absolute half would have opened the gate for a lease.
        let relative = GateOpening(timeout: stale.timeout, wallDeadline: .max)
        try holder.gate.send(relative)
        return [afterFreeze, try client.isAnswered(about: vip, within: 60)]
      }
      #expect(answered == [false, true])
    }

    @Test("a renewal that took longer than its lease is taken back")
    func lateCall() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let seen = try await Lab.run(hosts: 2) { lab in
        let host = lab.hosts[0]
        let holder = try Holder(vip, on: host)
        let boot = BootClock.now()
        // Looks 50 ms apart: the call seems to last so long, at every attempt.
        var looks: UInt64 = 0
        let slow = try host.inside {
          try Gate(for: vip, on: .named("eth0")) {
            looks += 1
            return .init(
              wall: GateOpening.Reading.now().wall, boot: boot + .milliseconds(50 * looks))
          }
        }
        let isOpen = try slow.open(until: boot + .seconds(2))
        let attempts = looks / 2
        withExtendedLifetime(holder) {}
        return (isOpen, attempts, try lab.hosts[1].isAnswered(about: vip))
      }
      #expect(seen == (false, UInt64(Limits.openAttempts), false))
    }

    @Test("a deadline that has passed, or is closer than the slop, leaves the gate shut")
    func tooLate() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let answers = try await Lab.run(hosts: 2) { lab in
        let (holder, client) = (try Holder(vip, on: lab.hosts[0]), lab.hosts[1])
        _ = try holder.gate.open(until: BootClock.now() + .seconds(5))
        let isOpen = try holder.gate.open(until: BootClock.now() + .milliseconds(2))
        let isAnswered = try client.isAnswered(about: vip)
        return [isOpen, isAnswered, try holder.gate.open(until: Instant(nanoseconds: 0))]
      }
      #expect(answers == [false, false, false])
    }

    @Test("nothing leaves from the address while the gate is shut", arguments: addresses)
    func egress(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let heard = try await Lab.run(hosts: 2) { lab in
        let holder = try Holder(vip, on: lab.hosts[0])
        guard holder.gate.guardsEgress else { return [false, true] }
        let segment = try lab.hosts[0].inside {
          try Segment(for: vip, on: lab.hosts[0].interface())
        }
        let observer = try Observer(of: vip, on: lab.hosts[1])
        do { try segment.announce() } catch NetworkFault.refused(_, ENOBUFS) {}  // dropped
        let whileShut = try observer.hearsClaim(within: 100)
        _ = try holder.gate.open(until: BootClock.now() + .seconds(5))
        try segment.announce()
        return [whileShut, try observer.hearsClaim(within: 100)]
      }
      #expect(heard == [false, true])
    }

    @Test("the host's own address lives on behind a shut gate", arguments: addresses)
    func realAddress(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let isReachable = try await Lab.run(hosts: 2) { lab in
        let real = try #require(IPAddress(text.contains(":") ? "fd77::1" : "10.77.0.1"))
        let holder = try Holder(vip, on: lab.hosts[0])
        let listener = try lab.hosts[0].listen(on: real, port: 7000)
        let connection = try lab.hosts[1].connect(to: real, port: 7000, within: 1000)
        withExtendedLifetime((listener, holder)) {}
        return connection != nil
      }
      #expect(isReachable)
    }

    @Test("no other interface of the host answers while the gate is shut", arguments: addresses)
    func secondInterface(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let seen = try await Lab.run(hosts: 2) { lab in
        try lab.addInterface("eth1", to: lab.hosts[0])
        let holder = try Holder(vip, on: lab.hosts[0])
        let whileShut = try lab.hosts[1].answers(about: vip)
        _ = try holder.gate.open(until: BootClock.now() + .seconds(5))
        return (whileShut.count, try lab.hosts[1].answers(about: vip).isEmpty)
      }
      #expect(seen == (0, false))
    }

    @Test("a gate installed over an earlier one is shut, and one removal suffices")
    func reinstall() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let seen = try await Lab.run(hosts: 2) { lab in
        let (host, client) = (lab.hosts[0], lab.hosts[1])
        let crashed = try Holder(vip, on: host)
        _ = try crashed.gate.open(until: BootClock.now() + .seconds(5))
        return try host.inside {
          let gate = try Gate(for: vip, on: .named("eth0"))
          try gate.install()
          let isAnswered = try client.isAnswered(about: vip)
          return [isAnswered, try Gate.removeLeftovers(of: vip), try Gate.removeLeftovers(of: vip)]
        }
      }
      #expect(seen == [false, true, false])
    }

    @Test("removing a gate that is gone is success")
    func uninstallTwice() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      try await Lab.run(hosts: 1) { lab in
        let holder = try Holder(vip, on: lab.hosts[0])
        try holder.lease.remove()
        try holder.gate.uninstall()
        try holder.gate.uninstall()
      }
    }

    @Test("a gate that was never installed cannot be taken for a shut one")
    func neverInstalled() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let fault = try await Lab.run(hosts: 1) { lab in
        try lab.hosts[0].inside {
          let gate = try Gate(for: vip, on: .named("eth0"))
          do {
            try gate.shut()
            return nil as NetworkFault?
          } catch { return error as? NetworkFault }
        }
      }
      #expect(fault == .refused(operation: "close the nftables fence", code: ENOENT))
    }
  }
}
