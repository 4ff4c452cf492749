import Determinism
import Glibc
import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Restored flows that closed after they were copied")
  struct RestoredFlowKernelTests {
    /// Closes two connections, and leaves one client and one server in TIME_WAIT.
    private static func closeTwo(of all: [LabConnection]) {
      for (first, second) in [(all[0].client, all[0].server), (all[1].server, all[1].client)] {
        for (sender, receiver) in [(first, second), (second, first)] {
          shutdown(sender.descriptor, Int32(SHUT_WR))
          _ = receiver.isReady(for: POLLIN, within: 1000)
        }
      }
    }

    /// Whether scans with probes leave only one of the flows.
    private static func leavesOne(
      of copy: [FlowOverride], at address: IPAddress, _ holder: VIPHolder, on host: LabHost
    ) throws -> Bool {
      let scanner = FlowScanner(holder.ruleset, holder.socket)
      scanner.prober.delays = [.zero, .milliseconds(200)]
      scanner.prober.add(copy, of: address)
      return try host.withNamespace {
        try NamespaceLab.wait(upTo: 5000) { try scanner.step()?.first?.overrides.count == 1 } != nil
      }
    }

    @Test("end in NAT mode", arguments: IPAddress.Family.both)
    func nat(family: IPAddress.Family) async throws {
      try await NATLab.run(family) { lab in
        let connections = try (0..<3).map { try lab.connect($0) }
        try lab.install([lab.rule(active: [2])])
        let copy = try lab.scan().overrides
        Self.closeTwo(of: connections)
        try lab.failOver(restoring: copy)
        try lab.check(lab.scan().overrides.count == 3, "all are restored")
        try lab.check(Self.leavesOne(of: copy, at: lab.vip, lab.holder, on: lab.host), "two end")
        try lab.check(connections[2].deliveries() == [true, true], "the open one continues")
      }
    }

    @Test("end in direct mode", arguments: ["10.77.0.100", "fd77::100"])
    func direct(text: String) async throws {
      try await DirectLab.run(text) { lab in
        try lab.install(lab.rule(active: [0]))
        let connections = try lab.connect(3)
        try lab.install(lab.rule(active: [1]))
        let copy = try lab.scan().overrides
        Self.closeTwo(of: connections)
        try lab.failOver(to: lab.rule(active: [1]), restoring: copy)
        try lab.check(lab.scan().overrides.count == 3, "all are restored")
        try lab.check(Self.leavesOne(of: copy, at: lab.vip, lab.holder, on: lab.host), "two end")
        try lab.check(connections[2].deliveries() == [true, true], "the open one continues")
      }
    }
  }
}
