import Determinism
import Glibc
import LinuxNetwork
import NetworkTypes
import Testing

extension KernelTests {
  @Suite("Address lease")
  struct LeaseKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    // The delay depends on contention for the kernel's network lock: at most 1.25 s without any,
    // and seconds while namespaces are being destroyed. The fence closes long before that.
    @Test(
      "the kernel removes the address, no sooner than 2 s after the last renewal",
      arguments: addresses)
    func expiry(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let lifetime = try await NamespaceLab.run(hosts: 1) { lab in
        let host = lab.hosts[0]
        let hostAddress = try #require(IPAddress(text.contains(":") ? "fd77::1" : "10.77.0.1"))
        let lease = try VIPHolder(standbyFor: vip, on: host)
        try lease.renew(seconds: 60)
        try lease.renew(seconds: 2)
        let gone = try NamespaceLab.wait(upTo: 30_000) { try !host.has(vip) }
        return (gone, try host.has(hostAddress))
      }
      #expect(lifetime.0.map { $0 >= 2000 } == true, "\(lifetime)")
      #expect(lifetime.1, "the host's own address went along")
    }

    @Test("removing the VIP keeps the host's address, even if the VIP was added first")
    func firstOfItsInterface() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let hostAddress = try #require(IPAddress("10.77.0.1"))
      let survives = try await NamespaceLab.run(hosts: 1) { lab in
        let host = lab.hosts[0]
        try host.ip("address flush dev eth0 scope global")
        let lease = try VIPHolder(standbyFor: vip, on: host)
        try lease.renew(seconds: 60)
        try host.ip("address add 10.77.0.1/24 dev eth0")
        try lease.remove()
        return [try host.has(vip), try host.has(hostAddress)]
      }
      #expect(survives == [false, true])
    }

    @Test("removal is idempotent", arguments: addresses)
    func removedTwice(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let presence = try await NamespaceLab.run(hosts: 1) { lab in
        let host = lab.hosts[0]
        let lease = try VIPHolder(standbyFor: vip, on: host)
        try lease.remove()
        try lease.renew(seconds: 60)
        let before = try host.has(vip)
        try lease.remove()
        try lease.remove()
        return [before, try host.has(vip)]
      }
      #expect(presence == [true, false])
    }

    @Test("removing the address from a deleted interface succeeds")
    func interfaceGone() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      try await NamespaceLab.run(hosts: 1) { lab in
        let lease = try VIPHolder(standbyFor: vip, on: lab.hosts[0])
        try lease.renew(seconds: 60)
        try lab.hosts[0].ip("link delete eth0")
        try lease.remove()
      }
    }

    @Test(
      "an externally configured address is neither adopted nor removed", arguments: addresses)
    func externallyConfigured(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let observed = try await NamespaceLab.run(hosts: 1) { lab in
        let host = lab.hosts[0]
        try host.ip("address add \(vip)/\(vip.bytes.count * 8) dev eth0 nodad")
        let (lease, index) = try host.withNamespace {
          let interface = try NetworkInterface.named("eth0")
          return (try VIPHolder(standbyFor: vip, on: host), interface.index)
        }
        var thrownError: NetworkError?
        do { try lease.renew(seconds: 60) } catch { thrownError = error as? NetworkError }
        let found = try withExtendedLifetime(lease) { try !host.clean([vip]).isEmpty }
        return (thrownError == .addressTaken(interface: index), found, try host.has(vip))
      }
      #expect(observed.0)
      #expect(!observed.1)
      #expect(observed.2)
    }

    @Test("an address left by a crash is found and removed once", arguments: addresses)
    func leftovers(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let observed = try await NamespaceLab.run(hosts: 1) { lab in
        let host = lab.hosts[0]
        return try host.withNamespace {
          // Drop the lease without removing its address, as a crash would.
          try VIPHolder(standbyFor: vip, on: lab.hosts[0]).renew(seconds: 60)
          let found = try !host.clean([vip]).isEmpty
          return [found, try host.has(vip), try !host.clean([vip]).isEmpty]
        }
      }
      #expect(observed == [true, false, false])
    }

    @Test("a leftover IPv6 address is found on a kernel without address tags")
    func leftoversWithoutTag() async throws {
      let vip = try #require(IPAddress("fd77::100"))
      let observed = try await NamespaceLab.run(hosts: 1) { lab in
        let host = lab.hosts[0]
        // Add the address as a lease does, but without the tag, as on kernels before 5.18.
        try host.ip(
          "address add \(vip)/128 dev eth0 valid_lft 30 preferred_lft 0 nodad noprefixroute "
            + "metric \(0x4000_0001)")
        return try host.withNamespace {
          [try !host.clean([vip]).isEmpty, try host.has(vip)]
        }
      }
      #expect(observed == [true, false])
    }

    @Test("the address answers in the very instant after it was added", arguments: addresses)
    func respondsImmediately(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let unanswered = try await NamespaceLab.run(hosts: 2) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try holder.open()
        return try (0..<40).filter { _ in
          try holder.remove()
          try holder.renew(seconds: 60)
          return try !lab.hosts[1].isAnswered(about: vip, within: 50)
        }.count
      }
      #expect(unanswered == 0)
    }

    @Test(
      "a client may connect in the very instant after the address was added",
      arguments: addresses)
    func acceptsImmediately(text: String) async throws {
      let vip = try #require(IPAddress(text))
      let failures = try await NamespaceLab.run(hosts: 2) { lab in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try holder.open()
        let listener = try lab.hosts[0].listen(on: vip, port: 7000)
        return try (0..<40).filter { _ in
          try holder.remove()
          try holder.renew(seconds: 60)
          let client = try lab.hosts[1].connect(to: vip, port: 7000, within: 300)
          return client == nil || listener.accept(within: 300) == nil
        }.count
      }
      #expect(failures == 0)
    }

    @Test("a new process takes over the lease of the one before it")
    func takeOver() async throws {
      let vip = try #require(IPAddress("10.77.0.100"))
      let isConfigured = try await NamespaceLab.run(hosts: 1) { lab in
        try lab.hosts[0].withNamespace {
          try VIPHolder(standbyFor: vip, on: lab.hosts[0]).renew(seconds: 2)
          try VIPHolder(standbyFor: vip, on: lab.hosts[0]).renew(seconds: 60)
          return try lab.hosts[0].has(vip)
        }
      }
      #expect(isConfigured)
    }

    @Test("subnets, routes and sysctls are read, and absence is not an error")
    func queries() async throws {
      try await NamespaceLab.run(hosts: 1, "10.88.0.100") { lab, vip in
        let host = lab.hosts[0]
        try host.withNamespace {
          let addresses = try InterfaceAddresses(owner: nil)
          try lab.check(addresses.outputInterface(to: vip) == nil, "there is no route")
          try host.ip("address add 10.88.0.1/24 dev eth0 label eth0:0")
          try lab.check(HostInterface.reaching(vip) == "eth0", "the label is ignored")
          try lab.check(
            addresses.outputInterface(to: vip) == host.interface().index, "it is routed")
          for type in ["blackhole", "prohibit", "unreachable"] {
            try host.ip("route replace \(type) \(vip)")
            try lab.check(addresses.outputInterface(to: vip) == nil, "\(type) is no route")
          }
          try Sysctl.write("net/ipv4/conf/eth0/arp_ignore", 2)
          try lab.check(Sysctl.read("net/ipv4/conf/eth0/arp_ignore") == 2, "it was set")
          try lab.check(Sysctl.read("net/ipv4/conf/eth7/arp_ignore") == nil, "it is absent")
        }
      }
    }

    @Test("a missing interface has a specific error")
    func noInterface() async throws {
      let thrownError = try await NamespaceLab.run(hosts: 1) { lab in
        try lab.hosts[0].withNamespace {
          do {
            _ = try NetworkInterface.named("eth7")
            return nil as NetworkError?
          } catch { return error as? NetworkError }
        }
      }
      #expect(thrownError == .noSuchInterface("eth7"))
    }

    @Test("a non-Ethernet interface has a specific error")
    func loopback() async throws {
      let thrownError = try await NamespaceLab.run(hosts: 1) { lab in
        try lab.hosts[0].withNamespace {
          do {
            _ = try NetworkInterface.named("lo")
            return nil as NetworkError?
          } catch { return error as? NetworkError }
        }
      }
      #expect(thrownError == .notEthernet("lo"))
    }
  }
}
