package import AdminSupport
internal import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// Selects the snapshot to download. One that `prepare` selects contains all writes made before it
/// was requested.
package enum SnapshotRequest: Equatable {
  case exactly(LogPosition)
  /// The newest snapshot, which must cover at least log index `from`. Used when the snapshot's
  /// exact log position is unknown.
  case newest(from: LogIndex)
  /// Used when the nodes cannot write a snapshot to disk, or have no leader. The snapshot is
  /// streamed from the memory of a node that has applied the log up to the index `from`.
  case fromMemory(from: LogIndex, reason: String)

  /// Requests a snapshot from the leader and waits until it is on the leader's disk.
  ///
  /// The request times out after a minute, but writing many gigabytes takes longer. After a
  /// timeout, the leader's status is polled until the snapshot appears.
  package static func prepare(
    by client: KeyValueClient, within timeout: Duration, monitor: any ProgressMonitor
  ) async throws -> (request: SnapshotRequest, bytes: UInt64?) {
    let end = ContinuousClock.now + timeout
    let before = try await client.status()
    let known = before.nodes.first { $0.id == before.leader }?.lastIndex ?? .zero
    let applied = before.nodes.map(\.appliedIndex).max() ?? .zero
    if let reason = diskProblem(in: before) {
      return (.fromMemory(from: applied, reason: reason), nil)
    }
    if before.leader == nil {
      monitor.warn("waiting for a leader; kvctl snapshot save --stale FILE needs none")
    }
    // The request is retried until there is a leader, or its task is canceled.
    let request = Task { try await client.takeSnapshot(ifUnknown: .fail) }
    let interruption = Task {
      while !monitor.isInterrupted { try await Task.sleep(for: .milliseconds(100)) }
      request.cancel()
    }
    defer { interruption.cancel() }
    do {
      let response = try await request.value
      return (.exactly(response.position), response.bytes)
    } catch let error as ClientError {
      guard !monitor.isInterrupted else { throw CommandFailure("interrupted") }
      if error.code == .diskFull { return (.fromMemory(from: applied, reason: error.message), nil) }
      guard error.outcome == .unknown else { throw error }
    }
    defer { monitor.clear() }
    while !monitor.isInterrupted, ContinuousClock.now < end {
      monitor.update(share: nil, "the leader is writing the snapshot")
      if let status = try? await client.status(),
        let leader = status.nodes.first(where: { $0.id == status.leader })
      {
        if leader.snapshotIndex > known { return (.newest(from: leader.snapshotIndex), nil) }
        let failure = leader.condition(.snapshotFailed)?.message
        if let reason = diskProblem(in: status) ?? failure.map({ "the leader \($0)" }) {
          return (.fromMemory(from: applied, reason: reason), nil)
        }
      }
      try? await Task.sleep(for: .milliseconds(500))
    }
    guard !monitor.isInterrupted else { throw CommandFailure("interrupted") }
    throw CommandFailure(
      "no snapshot was written within \(NumberFormat.seconds(timeout / .seconds(1))): see the "
        + "leader's log, or raise --timeout", status: .unavailable)
  }

  /// Describes the disk failures that prevent a snapshot, or returns nil if there are none. The
  /// leader needs a working disk to write the snapshot. A majority of voters also need working
  /// disks, because taking a snapshot commits one log entry.
  private static func diskProblem(in status: ClusterStatus) -> String? {
    guard let leader = status.nodes.first(where: { $0.id == status.leader }), leader.reachable
    else { return nil }
    let voters = status.nodes.filter { $0.memberStatus == .voter }
    let failing = voters.filter { $0.reachable && !$0.canStore }
    guard !failing.isEmpty, !leader.canStore || voters.count(where: \.canStore) * 2 <= voters.count
    else { return nil }
    let disks = failing.map { node in
      if node.has(.filesLost) { return "node \(node.id.number) has lost files" }
      let isFull = node.has(.diskFull)
      return "the disk of node \(node.id.number) " + (isFull ? "is full" : "does not respond")
    }
    return "the nodes cannot write a snapshot: \(disks.joined(separator: ", ")); see kvctl status"
  }
}
