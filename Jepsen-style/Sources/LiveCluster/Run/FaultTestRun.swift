internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import Histories
internal import KeyValueClient
internal import RaftTypes

/// Runs one workload against a cluster of real processes while injecting faults.
package struct FaultTestRun: Sendable {
  private let options: FaultTestOptions
  private let programs: ExecutablePaths

  package init(_ options: FaultTestOptions) throws(HarnessError) {
    self.options = options
    programs = try ExecutablePaths.find().withOtherVersion(options.otherKvnode)
  }

  /// Runs the test, writes the report and returns the result.
  package func run() async throws -> FaultTestResult {
    try Directory.make(options.directory)
    var random = SeededRandom(seed: options.seed)
    let ids = (1...UInt64(options.nodes)).map { NodeID($0) }
    let subnet = try LoopbackSubnet()
    defer { withExtendedLifetime(subnet) {} }
    let network: any FaultInjectingNetwork =
      switch options.network {
      case .proxy:
        try ProxyNetwork(
          ids, host: subnet.host(1), seed: random.next(), isEncrypted: options.security == .full)
      case .netns: try NamespaceNetwork(ids)
      }
    defer { network.close() }
    // This VIP is a loopback address, which other network namespaces cannot reach. It is therefore
    // used only when the nodes are connected through the proxy.
    let virtual = Endpoint(host: subnet.host(100), port: 21000)
    let home = options.directory + "/nodes"
    // Remove leftovers of an earlier run in the same directory.
    Directory.empty(home)
    if options.nemeses.contains(.fullDisk) {
      for id in ids { try TmpfsDisk.mount(at: "\(home)/n\(id.number)") }
    }
    let nodes = try ClusterProcesses(
      ids, on: network, in: home, programs,
      virtualAddress: options.network == .proxy ? virtual : nil,
      fakesClock: options.skewsClocks, security: options.security,
      level: options.nemeses.contains(.version) ? .oldestLive : .newest)
    defer { nodes.killAll() }
    let client = nodes.client(
      deadline: .seconds(1),
      replyTimeout: .milliseconds(700))
    for id in ids {
      if options.skewsClocks { try FakeClock.set(0, nodes.clockFile(id)) }
      try nodes.start(id)
    }
    try await ClusterHealthCheck(nodes, client).waitUntilReady()
    try await nodes.security?.enable(
      with: nodes.client(deadline: .seconds(20), replyTimeout: .seconds(20)))
    return try await runWorkload(nodes, client, &random)
  }

  private func runWorkload(
    _ nodes: ClusterProcesses, _ client: KeyValueClient, _ random: inout SeededRandom
  ) async throws -> FaultTestResult {
    let clientPairs = try await WorkloadRunner.connect(to: nodes)
    let stopwatch = Stopwatch()
    let recording = SharedHistoryRecorder(stopwatch)
    let nemesis = Nemesis(options.nemeses, on: nodes, client: client, stopwatch)
    let load = WorkloadRunner(options.workload.make(), clientPairs, recording)
    let faultsEnd = UInt64(max(1, options.seconds - options.recovery)) * 1_000_000_000
    let (nemesisRandom, loadRandom) = (random.split(), random.split())
    let hasEtcd = EtcdctlWorkload.unavailableReason == nil
    let etcd = hasEtcd ? EtcdctlWorkload(nodes, in: options.directory + "/nodes", stopwatch) : nil
    let etcdRandom = random.split()
    var recoveredFrom: UInt64 = 0
    var violations: [String] = []
    let statusChecker = StatusAccuracyChecker(nodes, client)
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { await load.run(loadRandom) }
      group.addTask { await statusChecker.monitorReadiness { recording.isFinished } }
      group.addTask { await etcd?.run(etcdRandom) }
      let end = { for recording in [recording, etcd?.recording] { recording?.end() } }
      defer { end() }
      try await Task.sleep(for: .seconds(1))
      try await nemesis.run(until: faultsEnd, nemesisRandom)
      load.beginRecovery()
      recoveredFrom = stopwatch.now
      recording.note("faults-end")
      try await Task.sleep(for: .seconds(options.recovery))
      end()
      try await group.waitForAll()
    }
    let loadEnd = stopwatch.now
    let recovery = RecoveryStatistics(recording.history, after: recoveredFrom)
    violations += await load.readAll()
    violations += nodes.unexpectedExits.map { "\($0.id) died by itself: \($0.ending)" }
    violations += statusChecker.violations + nemesis.problems + load.problems
    violations += await etcd?.finish() ?? []
    if violations.isEmpty {
      violations += await ClusterHealthCheck(nodes, client).convergenceProblems()
    }
    if violations.isEmpty { violations += try await statusChecker.verifyFaultTolerance() }
    var verdict = FaultTestResult(
      options, recording.history, recovery: recovery, faults: nemesis.log, violations: violations,
      harnessErrors: recording.harnessErrors)
    for tally in [nemesis.exemptions, load.exemptions, statusChecker.exemptions] {
      verdict.exemptions += tally
    }
    if let etcd {
      verdict.etcdRequests = etcd.succeeded
      let lines = try HistoryWriter(format: .ndjson).bytes(of: etcd.recording.events)
      try TextFile.write(lines, to: options.directory + "/etcd-history.ndjson")
    }
    try FaultTestReportWriter(verdict, recording.events, seconds: Double(loadEnd) / 1e9).write()
    return verdict
  }
}
