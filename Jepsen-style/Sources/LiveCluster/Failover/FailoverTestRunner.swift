internal import ClientProtocol
internal import Determinism
internal import Glibc
internal import ProcessSupport

/// Repeatedly injects faults on the VIP holder while a client writes and an observer monitors the
/// VIP.
package final class FailoverTestRunner {
  private let lab: NamespaceTestCluster
  private let statusClient: TestClusterStatusClient
  private let directory: String
  private let reaper: ProcessGroupReaper
  private let prober: ChildProcess
  private let log: WriteProbeLogReader
  private let observer: VIPObserverProcess?
  private let clients: Int
  private var random: SeededRandom
  private var failoverReport = FailoverReport()
  private let emit: @Sendable (String) -> Void

  /// Starts the processes that send probe writes and observe the VIP. The test cluster `lab` must
  /// be ready, and this process must be in the client's network namespace.
  ///
  /// - Parameters:
  ///   - directory: The directory for the report.
  ///   - clients: The number of idle clients connected through the VIP in every round.
  package init(
    _ lab: NamespaceTestCluster, report directory: String, seed: UInt64, clients: Int = 0,
    emit: @escaping @Sendable (String) -> Void
  ) throws(HarnessError) {
    self.lab = lab
    self.directory = directory
    self.clients = clients
    self.emit = emit
    random = SeededRandom(seed: seed)
    statusClient = TestClusterStatusClient(lab)
    try Directory.make(directory)
    reaper = try ProcessGroupReaper()
    guard let program = ExecutablePaths.ownPath else { throw HarnessError("/proc is not mounted") }
    let output = directory + "/probes.txt"
    try TextFile.write("", to: output)
    prober = try ChildProcess(
      [program, "probe", "\(lab.plan.endpoint)"], log: output, group: reaper.group)
    log = try WriteProbeLogReader(output)
    let segment = directory + "/segment.ndjson"
    try TextFile.write("", to: segment)
    observer =
      lab.plan.hasVIP
      ? try VIPObserverProcess(lab, log: segment, group: reaper.group) : nil
  }

  /// Runs the rounds of one fault kind. Stops early if the cluster does not recover.
  package func run(_ kind: FailoverFaultKind, rounds: Int) async throws {
    for number in 1...max(1, rounds) {
      guard let round = try await runRound(kind, number) else { return }
      emit(round.line)
    }
  }

  /// Injects one fault on the VIP holder and measures the failover. Returns nil if the nodes do not
  /// converge beforehand.
  package func runRound(_ kind: FailoverFaultKind, _ number: Int) async throws
    -> FailoverMeasurement?
  {
    if let problem = observer?.problem {
      throw HarnessError("the observer ended: \(problem)")
    }
    guard let holder = await statusClient.waitForConvergence() else {
      failoverReport.problems.append("\(kind.rawValue) \(number): the nodes did not become equal")
      return nil
    }
    let open = try await openClients(at: holder.leader)
    // Wait a random time, so that the fault does not always start at the same point in the
    // heartbeat, VIP renewal or ARP announcement cycle.
    try await Task.sleep(for: .milliseconds(100 + random.below(200)))
    let fault = HostFaultInjector(kind, at: holder.leader, round: number, in: lab)
    let begin = BootClock.now().nanoseconds
    try fault.inject()
    let transferErrors = kind == .transfer ? await transfer(from: holder.leader) : []
    let successor = await successor(of: holder, under: fault)
    // Let a few more probe writes complete, because downtime is measured up to the first successful
    // write.
    try await Task.sleep(for: .milliseconds(100))
    let evidence = try fault.evidence()
    try fault.heal()
    let settled = await statusClient.waitForConvergence()
    let end = BootClock.now().nanoseconds
    log.refresh()
    let disconnects = await disconnects(of: open, since: begin)
    var round = FailoverMeasurement(
      kind: kind, number: number, from: holder.leader, to: successor?.leader ?? 0, begin: begin,
      end: end, downtime: WriteDowntime.longest(log.probes, in: begin...end), evidence: evidence)
    if kind == .transfer, successor == nil { round.evidence = nil }
    if settled != nil, await !awaitWrite(after: end) {
      failoverReport.problems.append("\(kind.rawValue) \(number): no write succeeded afterwards")
    }
    if open != nil, successor != nil, disconnects == nil {
      failoverReport.problems.append("\(kind.rawValue) \(number): the observer saw no move")
    }
    log.discard(before: end)
    round.disconnects = disconnects
    round.transferErrors = transferErrors
    failoverReport.rounds.append(round)
    if successor == nil, kind != .transfer {
      failoverReport.problems.append("\(kind.rawValue) \(number): nobody took over")
    }
    if settled == nil {
      failoverReport.problems.append("\(kind.rawValue) \(number): not equal 20 s after the fault")
    }
    for host in lab.plan.hosts where try !HostCleanupCheck.hasOwnAddress(host) {
      failoverReport.problems.append("\(kind.rawValue) \(number): h\(host) lost its own address")
    }
    return round
  }

  /// Waits up to 20 s for a successful probe write. Without one, the round's downtime is only a
  /// lower bound.
  private func awaitWrite(after time: UInt64) async -> Bool {
    let deadline = ContinuousClock.now + .seconds(20)
    while !log.probes.contains(where: { $0.outcome == .written && $0.end > time }) {
      guard ContinuousClock.now < deadline else { return false }
      try? await Task.sleep(for: .milliseconds(10))
      log.refresh()
    }
    return true
  }

  /// Requests a leadership transfer, and returns the error of each failed request. A transfer fails
  /// if a sync outlasts the election timeout, so after that error the request is repeated.
  private func transfer(from leader: Int) async -> [String] {
    var errors: [String] = []
    for _ in 1...Limits.transferAttempts {
      do {
        try await statusClient.transfer(from: leader)
        break
      } catch {
        errors.append("\(error.code.rawValue): \(error.message)")
        // The target may have taken over in spite of the error.
        guard error.code == .transferFailed,
          await statusClient.waitForConvergence()?.leader == leader
        else { break }
      }
    }
    return errors
  }

  /// Connects the long-lived clients, and waits until the next holder can know of them. A fixed
  /// pause would not do: the kernel completes a connection before a busy node accepts it.
  private func openClients(at holder: Int) async throws -> LongLivedClientsProcess? {
    guard clients > 0 else { return nil }
    let open = try await LongLivedClientsProcess(
      idle: clients, to: "\(lab.plan.endpoint)", output: directory + "/clients.txt", reaper: reaper)
    let deadline = ContinuousClock.now + .seconds(20)
    while await statusClient.openConnections(holder) ?? 0 < open.count {
      guard ContinuousClock.now < deadline else {
        throw HarnessError("h\(holder) did not accept \(open.count) connections within 20 s")
      }
      try await Task.sleep(for: .milliseconds(20))
    }
    // The holder sends its connections once per heartbeat, in the same queue as the log entries.
    try await Task.sleep(for: .milliseconds(300))
    if await statusClient.waitForConvergence() == nil {
      failoverReport.problems.append("the nodes did not converge after the clients connected")
    }
    return open
  }

  /// Returns how long the long-lived clients took to be disconnected when the VIP first moved after
  /// `begin`, or nil if it did not move.
  private func disconnects(of open: LongLivedClientsProcess?, since begin: UInt64) async
    -> ClientDisconnectDelays?
  {
    let moves = observer?.events.filter { $0.name == "moved" && $0.at > begin } ?? []
    guard let open, let moved = moves.first else { return nil }
    return await open.disconnects(moved: moved.at)
  }

  package var probeLogPath: String { directory + "/probes.txt" }

  /// Waits up to 10 s for the unaffected nodes to report a new VIP holder.
  private func successor(
    of holder: TestClusterStatusClient.LeaderAndTerm, under fault: HostFaultInjector
  ) async -> TestClusterStatusClient.LeaderAndTerm? {
    let others = lab.plan.hosts.filter { $0 != fault.host }
    let deadline = ContinuousClock.now + .seconds(10)
    while ContinuousClock.now < deadline {
      if let found = await statusClient.holder(querying: others), found.term > holder.term,
        found.leader != holder.leader
      {
        return found
      }
      try? await Task.sleep(for: .milliseconds(20))
    }
    return nil
  }

  /// Stops all processes and writes the report. The test cluster's network namespaces are left in
  /// place.
  package func finish() async throws -> FailoverReport {
    prober.killAndWait()
    if let observer {
      if await observer.stop() == nil { failoverReport.problems.append("the observer saw nothing") }
      failoverReport.overlaps = observer.events.filter { $0.name == "two_holders" }.map(\.at)
    }
    statusClient.close()
    for host in lab.plan.hosts { lab.stop(host) }
    failoverReport.problems += try HostCleanupCheck.find(lab)
    try TextFile.write(
      failoverReport.table(lab.plan.profile).joined(separator: "\n") + "\n",
      to: directory + "/table.txt")
    try TextFile.write(
      failoverReport.rounds.map { $0.line + "\n" }.joined(), to: directory + "/rounds.txt")
    return failoverReport
  }
}
