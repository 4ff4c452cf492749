internal import Determinism
internal import Glibc
internal import ProcessSupport

/// Injects one fault on keepalived's master and observes the address on the network.
struct KeepalivedScenario {
  struct Outcome {
    var hasTwoHolders: Bool
    /// The longest time in which no host replied for the address, in nanoseconds.
    var downtime: UInt64
  }

  private let lab: NamespaceTestCluster
  private let directory: String
  private let routers: [KeepalivedInstance]

  init(_ lab: NamespaceTestCluster, in directory: String) throws(HarnessError) {
    self.lab = lab
    self.directory = directory
    try Directory.make(directory)
    routers = lab.plan.hosts.map { KeepalivedInstance($0, in: directory) }
  }

  func run(_ kind: FailoverFaultKind) async throws -> Outcome {
    defer { for router in routers { router.remove() } }
    for router in routers { try router.start() }
    let log = directory + "/segment.ndjson"
    try TextFile.write("", to: log)
    let reaper = try ProcessGroupReaper()
    let watch = try VIPObserverProcess(
      lab, address: KeepalivedInstance.address, log: log, group: reaper.group)
    // The first VRRP election takes three advertisement intervals plus the skew time. The router
    // with the highest priority wins.
    try await Task.sleep(for: .seconds(8))
    guard let master = try routers.first(where: { try holds($0.host) }) else {
      throw HarnessError("keepalived has no master: see \(directory)")
    }
    let begin = BootClock.now().nanoseconds
    try inject(kind, at: master)
    try await Task.sleep(for: .seconds(6))
    if kind == .linkDown { try setLink(master.host, "up") }
    _ = await watch.stop()
    let seen = watch.events.filter { $0.at >= begin }
    return Outcome(
      hasTwoHolders: seen.contains { $0.name == "two_holders" },
      downtime: seen.filter { $0.name == "nobody" }.map { $0.at - $0.begin }.max() ?? 0)
  }

  private func inject(_ kind: FailoverFaultKind, at master: KeepalivedInstance) throws(HarnessError)
  {
    switch kind {
    case .kill, .killBoth: master.signal(SIGKILL)
    case .freeze: master.signal(SIGSTOP)
    case .linkDown: try setLink(master.host, "down")
    case .partition, .oneWay, .transfer:
      preconditionFailure("KeepalivedScenario: no \(kind) is shown")
    }
  }

  private func setLink(_ host: Int, _ state: String) throws(HarnessError) {
    _ = try ExternalCommand.run(
      [
        "ip", "-n", TestNetworkTopology.bridgeNamespace, "link", "set", "dev",
        TestNetworkTopology.publicPort(host),
        state,
      ])
  }

  private func holds(_ host: Int) throws(HarnessError) -> Bool {
    try ExternalCommand.run([
      "ip", "-n", TestNetworkTopology.host(host), "-o", "address", "show", "dev", "eth0",
    ])
    .contains(KeepalivedInstance.address + "/")
  }
}
