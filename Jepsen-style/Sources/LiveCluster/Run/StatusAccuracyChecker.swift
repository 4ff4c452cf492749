internal import ClientProtocol
internal import Exemptions
internal import Faults
internal import Glibc
internal import KeyValueClient
internal import RaftTypes
internal import Synchronization

/// Checks that status reports are accurate. A node that reports itself ready must have applied the
/// committed entries. The cluster must survive as many node failures as its status says it can
/// tolerate.
final class StatusAccuracyChecker: Sendable {
  private let nodes: ClusterProcesses
  private let client: KeyValueClient
  private let recordedViolations = Mutex<[String]>([])
  private let tally = Mutex(LiveExemptionTally())
  private static let violationCapacity = 8

  init(_ nodes: ClusterProcesses, _ client: KeyValueClient) {
    self.nodes = nodes
    self.client = client
  }

  var exemptions: LiveExemptionTally { tally.withLock { $0 } }

  var violations: [String] {
    let tally = exemptions
    let isVerified = tally.opportunities[.unverifiedReadiness] > tally.applied[.unverifiedReadiness]
    return recordedViolations.withLock { $0 }
      + (isVerified ? [] : ["no response of /readyz could be compared with the node's status"])
  }

  private func recordViolation(_ message: String) {
    recordedViolations.withLock { if $0.count < Self.violationCapacity { $0.append(message) } }
  }

  /// Polls the readiness of all nodes until the run ends.
  func monitorReadiness(until isOver: @Sendable () -> Bool) async {
    let stopwatch = Stopwatch()
    var commits: [(index: LogIndex, seenAt: UInt64)] = []
    while !isOver() {
      for id in nodes.ids {
        let process = await ClusterHealthCheck(nodes, client).status(id)?.pid
        let isOtherVersion = nodes.runsOtherVersion(id)
        tally.withLock { $0.record(.readinessOfOtherVersion, if: isOtherVersion) }
        guard !isOtherVersion else { continue }
        let isReady = await nodes.get("/readyz", of: id)?.status == 200
        // Read the status after /readyz. The applied index never decreases within a process, so a
        // node that lags now also lagged when it reported ready.
        let status = await ClusterHealthCheck(nodes, client).status(id)
        if isReady {
          tally.withLock {
            $0.record(.unverifiedReadiness, if: status == nil || status?.pid != process)
          }
        }
        guard let status else { continue }
        let known = commits.last { $0.seenAt + Limits.readyLag < stopwatch.now }?.index ?? .zero
        if isReady, status.pid == process, status.appliedIndex < known {
          recordViolation(
            "\(id) called itself ready with \(status.appliedIndex.number) entries applied; 2 s "
              + "before \(known.number) were committed")
        }
        if status.commitIndex > commits.last?.index ?? .zero {
          commits.append((status.commitIndex, stopwatch.now))
        }
      }
      commits.removeFirst(max(0, commits.count - 1000))
      try? await Task.sleep(for: .milliseconds(250))
    }
  }

  /// Polls the cluster status until it says that the failure of at least one voter can be
  /// tolerated. Returns the last status on timeout. One sample is not enough: on a busy machine, a
  /// voter whose report is late is briefly left out of the count.
  private func statusWithFaultTolerance() async -> ClusterStatus? {
    let stopwatch = Stopwatch()
    var repeats = 0
    defer { tally.withLock { $0.record(.lateFaultTolerance, repeats, in: 1) } }
    while true {
      let status = try? await client.status()
      if status?.canLose ?? 0 > 0 || stopwatch.now > Limits.readyLag { return status }
      repeats += 1
      try? await Task.sleep(for: .milliseconds(100))
    }
  }

  /// Reads from the cluster status how many voter failures can be tolerated, kills that many
  /// voters, and checks that a write still succeeds.
  /// - Returns: The violations found.
  func verifyFaultTolerance() async throws(HarnessError) -> [String] {
    guard let status = await statusWithFaultTolerance() else { return ["nobody tells the status"] }
    let voters = status.nodes.filter { $0.reachable && $0.memberStatus == .voter }.map(\.id)
    let lost = Array(voters.shuffled().prefix(status.canLose))
    guard !lost.isEmpty else {
      let nodes = status.nodes.map { "\($0.id) \($0.role) at \($0.lastIndex.number) \($0.remarks)" }
      return ["the status says that no node may fail any more: " + nodes.joined(separator: ", ")]
    }
    for id in lost { _ = nodes.kill(id) }
    let longTimeoutClient = nodes.client(
      deadline: .seconds(10),
      replyTimeout: .seconds(1))
    defer { longTimeoutClient.close() }
    var problem: String?
    do throws(ClientError) {
      try await longTimeoutClient.put(Array("reserve".utf8)[...], [1], ifUnknown: .sendAgain)
    } catch {
      problem =
        "the status said that \(status.canLose) more may fail; without \(lost.formatted) no "
        + "write was accepted within 10 s: \(error.message)"
    }
    for id in lost { try nodes.start(id) }
    return problem.map { [$0] } ?? []
  }
}
