import LinuxNetwork
import NetworkTypes
import Testing

extension KernelTests {
  @Suite("Host report")
  struct HostReportKernelTests {
    /// Runs the ip(8) commands in `changes` on a new host and returns its report.
    private func report(
      on address: String = "10.77.0.100", interface: String = "eth0", after changes: String...
    ) async throws -> HostVIPDiagnostics {
      let address = try #require(IPAddress(address))
      return try await NamespaceLab.run(hosts: 1) { lab in
        try lab.hosts[0].ip(changes)
        return try lab.hosts[0].withNamespace { HostVIPDiagnostics(for: address, on: interface) }
      }
    }

    private func severity(of subject: String, in report: HostVIPDiagnostics) -> HostVIPDiagnostics
      .CheckResult
      .Severity?
    {
      report.results.first { $0.subject == subject }?.severity
    }

    @Test("a host with one interface and a recent kernel supports full fencing")
    func supportedHost() async throws {
      let report = try await report()
      #expect(report.tier == .fenceAndLifetime)
      #expect(report.results.allSatisfy { $0.severity == .good }, "\(report.results)")
    }

    @Test("the fence support check leaves nothing behind")
    func leavesNothingBehind() async throws {
      let unusedAddress = try #require(IPAddress("192.0.2.1"))
      let isLeft = try await NamespaceLab.run(hosts: 1) { lab in
        try lab.hosts[0].withNamespace {
          _ = HostVIPDiagnostics(for: unusedAddress, on: "eth0")
          return try !lab.hosts[0].sh("nft list tables").isEmpty
        }
      }
      #expect(!isLeft)
    }

    @Test("a missing or non-Ethernet interface is fatal", arguments: ["eth7", "lo"])
    func interface(name: String) async throws {
      let report = try await report(interface: name)
      #expect(severity(of: name, in: report) == .fatal)
      #expect(report.tier == .none)
    }

    @Test("an externally configured address is fatal")
    func taken() async throws {
      let report = try await report(after: "address add 10.77.0.100/24 dev eth0")
      #expect(severity(of: "10.77.0.100", in: report) == .fatal)
    }

    @Test("an interface that is down causes a warning")
    func down() async throws {
      let report = try await report(after: "link set eth0 down")
      #expect(severity(of: "eth0", in: report) == .warning)
    }

    @Test("an IPv6 address needs IPv6 on its interface")
    func family() async throws {
      let report = try await report(on: "fd77::100")
      #expect(severity(of: "disable_ipv6", in: report) == .good)
      #expect(report.tier == .fenceAndLifetime)
    }
  }
}
