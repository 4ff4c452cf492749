package import AdminSupport
internal import ClientProtocol
internal import Epochs
package import KeyValueClient
internal import NIOCore
internal import PosixStorage
package import RaftTypes
internal import WriteAheadLog

/// Tells each member to ignore ("dismiss") a recovery epoch, which is the new generation of a
/// cluster that a disaster recovery creates. A cluster stops when it is superseded by such an
/// epoch, and can resume once the epoch is dismissed. Members are contacted individually, because a
/// superseded cluster has no quorum.
package struct RecoveryEpochDismissal {
  /// The outcome of telling each member to ignore a recovery epoch: which members succeeded, were
  /// skipped, or failed.
  package struct PerMemberOutcomes {
    package let epoch: ClusterID
    package var dismissed: [NodeID] = []
    /// A message for each member that did not respond, or whose address is now used by another
    /// cluster.
    package var skipped: [String] = []
    /// A message for each member that responded with an error.
    package var failed: [String] = []
    /// Whether any member rejected the request because it was not sent over TLS.
    package var requiresTLS = false
  }

  private enum EpochQueryResult: Sendable {
    case report(RecoveryEpochReport)
    /// `cluster` is the responding node's cluster, or nil if it could not be identified.
    case failure(ClientError, cluster: ClusterID?)
  }

  private let number: UInt64
  private let id: UInt64?

  /// - Parameter id: Selects among independent disaster recoveries that produced the same recovery
  ///   epoch number. May be nil only if the nodes have seen exactly one recovery with that number.
  package init(epoch number: UInt64, id: UInt64?) { (self.number, self.id) = (number, id) }

  /// Tells the nodes at `endpoints`, and the other members of their cluster, to ignore the recovery
  /// epoch.
  package func run(
    at endpoints: [Endpoint], timeout: Duration, dialer: Dialer
  ) async throws(CommandFailure) -> PerMemberOutcomes {
    var responses = await Self.query(endpoints, timeout, dialer: dialer)
    let addresses = Self.reports(in: responses).flatMap(\.report.members)
      .compactMap { Endpoint($0.client)?.secured(as: endpoints[0]) }
    let others = Set(addresses).subtracting(endpoints).sorted { $0.description < $1.description }
    responses += await Self.query(others, timeout, dialer: dialer)
    let reports = Self.reports(in: responses)
    guard !reports.isEmpty else { throw Self.failure(responses) }
    let (epoch, cluster) = try choose(reports.map { ($0.report.cluster, $0.report.epochs) })
    let targets = reports.filter { $0.report.cluster == cluster }
    var outcome = PerMemberOutcomes(epoch: epoch)
    var handled: Set<NodeID> = []
    // A node may be listed under both the VIP and its own address. Iterate in reverse so that its
    // own address is used, because the VIP may move to another node meanwhile.
    for (endpoint, report) in targets.reversed() where handled.insert(report.node).inserted {
      do throws(ClientError) {
        try await dialer.client(endpoint, within: timeout).dismiss(epoch)
        outcome.dismissed.append(report.node)
      } catch {
        if error.cause == .tlsRequired { outcome.requiresTLS = true }
        outcome.failed.append("node \(report.node.number) at \(endpoint): \(error.message)")
      }
    }
    outcome.dismissed.sort()
    for member in targets.flatMap(\.report.members) where handled.insert(member.id).inserted {
      let address = Endpoint(member.client)?.description
      let response = responses.first { $0.endpoint.description == address }?.response
      Self.recordMissingReport(member, of: cluster, response, in: &outcome)
    }
    return outcome
  }

  /// Records in the data directories of stopped nodes that the recovery epoch must be ignored.
  package func run(in directories: [String]) throws(CommandFailure) -> PerMemberOutcomes {
    var locks: [DirectoryLock] = []
    defer { withExtendedLifetime(locks) {} }
    var nodes: [(directory: String, id: NodeID, record: RecoveryEpochFile)] = []
    for directory in directories {
      let id = try RecoveryResumePlanner.DataDirectoryState(reading: directory).node
      locks.append(try OfflineNodeOperations.lock(directory))
      nodes.append((directory, id, try Self.record(in: directory)))
    }
    let (epoch, _) = try choose(
      nodes.map { node in
        let superseding = node.record.supersessions.map {
          RecoveryEpochReport.DetectedRecoveryEpoch($0.epoch, .superseding)
        }
        let dismissed = node.record.dismissed.map {
          RecoveryEpochReport.DetectedRecoveryEpoch($0, .dismissed)
        }
        return (node.record.cluster, superseding + dismissed)
      })
    var outcome = PerMemberOutcomes(epoch: epoch)
    for var node in nodes {
      do {
        try node.record.dismiss(epoch)
        try node.record.write(PosixFileSystem(root: node.directory))
        outcome.dismissed.append(node.id)
      } catch {
        outcome.failed.append("\(node.directory): \(error)")
      }
    }
    return outcome
  }

  /// Returns a warning if the node in `directory` has seen that a disaster recovery replaced its
  /// cluster with a later generation (recovery epoch).
  package static func warningBeforeRecovery(of directory: String) -> String? {
    let first: SupersedingEpoch?
    do throws(CommandFailure) { first = try record(in: directory).supersessions.first } catch {
      return error.message
    }
    return first.map {
      "\(directory) is superseded by recovery \($0.epoch.epochText), so the cluster has been "
        + "recovered already; another recovery creates a separate cluster. To resume this one "
        + "instead, run \($0.epoch.dismissCommand)"
    }
  }

  /// Determines which recovery epoch to dismiss and which cluster to keep. Throws if either is
  /// ambiguous.
  func choose(
    _ nodes: [(cluster: ClusterID, epochs: [RecoveryEpochReport.DetectedRecoveryEpoch])]
  ) throws(CommandFailure) -> (epoch: ClusterID, on: ClusterID) {
    let known = nodes.flatMap(\.epochs).filter { $0.cluster.epoch == number }
    let open = known.filter { $0.state != .dismissed }
    let ids =
      id.map { [$0] } ?? Set((open.isEmpty ? known : open).map(\.cluster.epochID)).sorted()
    guard ids.count < 2 else {
      throw Self.usage(
        "the nodes know several recoveries of epoch \(number), with the IDs "
          + "\(ids.map { "\($0)" }.joined(separator: ", ")); choose one with --id")
    }
    guard let chosen = ids.first else {
      throw Self.usage(
        "no node that was reached has seen recovery epoch \(number); see kvctl status, or "
          + "specify the epoch's ID with --id")
    }
    // Reject a recovery epoch ID that no node has seen. With a mistyped ID, the command would
    // otherwise report success while the cluster stays stopped.
    if !known.contains(where: { $0.cluster.epochID == chosen }),
      let actual = open.first(where: { $0.state == .superseding })
    {
      throw Self.usage(
        "no node has seen ID \(chosen); they are superseded by recovery "
          + actual.cluster.epochText)
    }
    let clusters = Set(nodes.map(\.cluster)).filter {
      $0.epoch < number || $0.epoch == number && $0.epochID != chosen
    }
    guard clusters.count < 2 else {
      throw Self.usage(
        "the nodes belong to \(clusters.map(\.fullName).sorted().joined(separator: " and ")); "
          + "specify only nodes of the cluster to keep")
    }
    guard let cluster = clusters.first else {
      throw Self.usage(
        "the nodes that were reached are in recovery epoch \(number) or a later one; specify "
          + "nodes of the cluster to keep")
    }
    guard let epoch = cluster.recovery(epoch: number, id: chosen) else {
      throw Self.usage("the epoch or its ID is out of range; see kvctl status")
    }
    return (epoch, cluster)
  }

  private static func usage(_ problem: String) -> CommandFailure {
    CommandFailure("\(problem); nothing was changed", status: .usage)
  }

  private static func record(in directory: String) throws(CommandFailure) -> RecoveryEpochFile {
    let files = PosixFileSystem(root: directory, access: .readOnly)
    do throws(LogError) {
      return try RecoveryEpochFile.read(files, of: LogContents.identity(files).cluster)
    } catch {
      throw CommandFailure("\(directory): \(error)")
    }
  }

  // MARK: Running nodes

  private static func query(
    _ endpoints: [Endpoint], _ timeout: Duration, dialer: Dialer
  ) async -> [(endpoint: Endpoint, response: EpochQueryResult)] {
    let found = await withTaskGroup(of: (Int, EpochQueryResult).self) { group in
      for (index, endpoint) in endpoints.enumerated() {
        group.addTask { (index, await query(endpoint, timeout, dialer: dialer)) }
      }
      return await group.reduce(into: [(Int, EpochQueryResult)]()) { $0.append($1) }
    }
    return found.sorted { $0.0 < $1.0 }.map { (endpoints[$0.0], $0.1) }
  }

  private static func query(_ endpoint: Endpoint, _ timeout: Duration, dialer: Dialer) async
    -> EpochQueryResult
  {
    let client = dialer.client(endpoint, within: timeout)
    // Also request the cluster ID, which needs no password. This identifies a running node even if
    // the main request times out during authentication. Both requests run concurrently, so an
    // unresponsive host costs only one timeout.
    let identity = client.identifyCluster()
    do throws(ClientError) { return .report(try await client.epochReport()) } catch {
      return .failure(error, cluster: try? await identity.get())
    }
  }

  private static func reports(
    in responses: [(endpoint: Endpoint, response: EpochQueryResult)]
  ) -> [(endpoint: Endpoint, report: RecoveryEpochReport)] {
    responses.compactMap { endpoint, response in
      if case .report(let report) = response { (endpoint, report) } else { nil }
    }
  }

  /// Returns advice to append to the message of `error`, or an empty string if there is none.
  private static func advice(after error: ClientError) -> String {
    guard error.isSuperseded || error.isNoResponse else { return "" }
    return "; if a node cannot verify credentials, stop it and run this command with --data DIR"
  }

  /// Builds the error to throw if no endpoint returned its list of detected recovery epochs.
  private static func failure(
    _ responses: [(endpoint: Endpoint, response: EpochQueryResult)]
  ) -> CommandFailure {
    for case (let endpoint, .failure(let error, let cluster)) in responses
    where cluster != nil || !error.isNoResponse {
      return CommandFailure(
        "\(endpoint): \(error.message); nothing was changed"
          + advice(after: error),
        status: CommandFailure.Status(error), cause: error.cause)
    }
    let queried = responses.map(\.endpoint.description).joined(separator: ", ")
    return CommandFailure(
      "no node responds at \(queried): pass --endpoints, or --data for a stopped node",
      status: .unavailable)
  }

  /// Records in `outcome` why a member returned no recovery epoch report for `cluster`.
  private static func recordMissingReport(
    _ member: RecoveryEpochReport.MemberAddress, of cluster: ClusterID,
    _ response: EpochQueryResult?,
    in outcome: inout PerMemberOutcomes
  ) {
    let name = "node \(member.id.number) at \(member.client)"
    let responder: ClusterID? =
      switch response {
      case .report(let report)?: report.cluster
      case .failure(_, let found)?: found
      case nil: nil
      }
    if let responder, responder != cluster {
      outcome.skipped.append("\(name) is in \(responder.fullName), and was left as it is")
    } else if case .failure(let error, _)? = response, responder != nil || !error.isNoResponse {
      if error.cause == .tlsRequired { outcome.requiresTLS = true }
      outcome.failed.append(
        "\(name): \(error.message)" + advice(after: error))
    } else {
      outcome.skipped.append("\(name) is unreachable; repeat this command once it runs")
    }
  }
}
