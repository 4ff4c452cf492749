internal import Glibc

/// Injects a fault on one host of the test cluster, verifies that the fault is active, and heals
/// it.
struct HostFaultInjector {
  let kind: FailoverFaultKind
  let host: Int
  let round: Int
  private let lab: NamespaceTestCluster

  init(_ kind: FailoverFaultKind, at host: Int, round: Int, in lab: NamespaceTestCluster) {
    self.kind = kind
    self.host = host
    self.round = round
    self.lab = lab
  }

  /// Injects the fault. For a leadership transfer this does nothing; the caller sends the request.
  func inject() throws(HarnessError) {
    switch kind {
    case .kill: lab.node(host)?.signal(SIGKILL)
    case .killBoth: signalAll(SIGKILL)
    case .freeze: signalAll(SIGSTOP)
    case .linkDown: try setLink("down")
    case .partition: try dropPackets(from: true, to: true)
    case .oneWay: try dropPackets(from: round.isMultiple(of: 2), to: !round.isMultiple(of: 2))
    case .transfer: break
    }
  }

  /// Returns evidence that the fault is active, or nil if there is none.
  func evidence() throws(HarnessError) -> String? {
    switch kind {
    case .kill: return lab.node(host) != nil ? nil : "kvnode is gone"
    case .killBoth: return processes.contains { $0 != nil } ? nil : "both are gone"
    case .freeze:
      return processes.allSatisfy { $0?.kernelState == "T" } ? "all stopped in the kernel" : nil
    case .linkDown:
      let text = try ExternalCommand.run(
        ["ip", "-n", TestNetworkTopology.host(host), "-o", "link", "show", "dev", "eth0"])
      return text.contains("NO-CARRIER") ? "no carrier" : nil
    case .partition, .oneWay:
      let text = try ExternalCommand.run(
        TestNetworkTopology.bridges.commandPrefix + [
          "nft", "list", "counters", "table", "netdev", table,
        ])
      let packets = NftablesRules.packets(text).values.reduce(0, +)
      return packets > 0 ? "\(packets) packets dropped" : nil
    case .transfer: return "asked for"
    }
  }

  func heal() throws(HarnessError) {
    switch kind {
    case .kill, .killBoth: try lab.start(host)
    case .freeze: signalAll(SIGCONT)
    case .linkDown: try setLink("up")
    case .partition, .oneWay:
      _ = try ExternalCommand.run(
        TestNetworkTopology.bridges.commandPrefix + [
          "nft", "delete", "table", "netdev", table,
        ])
    case .transfer: break
    }
  }

  /// The name of the nftables table that partitions this host. Each host has its own table, because
  /// several hosts may be partitioned at once.
  private var table: String { "cut\(host)" }

  /// The host's daemons, with nil for one that is not running.
  private var processes: [ChildProcess?] {
    (lab.plan.hasVIP ? [lab.vipguard(host)] : []) + [lab.node(host)]
  }

  private func signalAll(_ number: Int32) { for process in processes { process?.signal(number) } }

  private func setLink(_ state: String) throws(HarnessError) {
    _ = try ExternalCommand.run(
      [
        "ip", "-n", TestNetworkTopology.bridgeNamespace, "link", "set", "dev",
        TestNetworkTopology.publicPort(host),
        state,
      ])
  }

  /// Drops the host's peer traffic at its bridge port, leaving the host's own firewall unchanged.
  private func dropPackets(from: Bool, to: Bool) throws(HarnessError) {
    let port = TestNetworkTopology.privatePort(host)
    func chain(_ name: String, _ hook: String) -> String {
      """
        chain \(name) {
          type filter hook \(hook) device "\(port)" priority 0
          counter name \(name) drop
        }

      """
    }
    let script = """
      table netdev \(table) {
        counter from {
        }
        counter to {
        }
      \(from ? chain("from", "ingress") : "")\(to ? chain("to", "egress") : "")}

      """
    _ = try ExternalCommand.run(
      TestNetworkTopology.bridges.commandPrefix + [
        "nft", "-f", "/dev/stdin",
      ], input: script)
  }
}
