package import AdminSupport
internal import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// Which snapshot to download: one that contains every write from before the request.
package enum SnapshotRequest: Equatable {
  case exactly(LogPosition)
  /// The newest snapshot, which must include this entry. Used when its exact position is unknown.
  case newest(from: LogIndex)
  /// The nodes cannot write a snapshot to disk, so it is streamed from the memory of a node that
  /// has applied this entry.
  case fromMemory(from: LogIndex, reason: String)

  /// Has the leader write a snapshot, and waits until it is on the leader's disk.
  ///
  /// A request times out after a minute, and a state of many gigabytes takes longer to write. Then
  /// the leader's status shows when it is done.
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
    do throws(ClientError) {
      let response = try await client.takeSnapshot(ifUnknown: .fail)
      return (.exactly(response.position), response.bytes)
    } catch {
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
        let failure = leader.remarks.first { $0 == NodeStatus.snapshotFailedWarning }
        if let reason = diskProblem(in: status) ?? failure.map({ "the leader \($0)" }) {
          return (.fromMemory(from: applied, reason: reason), nil)
        }
      }
      try? await Task.sleep(for: .milliseconds(500))
    }
    guard !monitor.isInterrupted else { throw CommandFailure("interrupted") }
    throw CommandFailure(
      "no snapshot was written within \(NumberFormat.seconds(timeout / .seconds(1))): see the leader's "
        + "log, or raise --timeout", status: .unavailable)
  }

  /// Names the disks that keep the leader from taking a snapshot; nil if there are none. It needs
  /// its own disk, and a majority of the voters to store one log entry.
  private static func diskProblem(in status: ClusterStatus) -> String? {
    guard let leader = status.nodes.first(where: { $0.id == status.leader }), leader.reachable
    else { return nil }
    let voters = status.nodes.filter { $0.standing == .voter }
    let failing = voters.filter { $0.reachable && !$0.canStore }
    guard !failing.isEmpty, !leader.canStore || voters.count(where: \.canStore) * 2 <= voters.count
    else { return nil }
    let disks = failing.map { node in
      let isFull = node.remarks.contains(NodeStatus.diskFullWarning)
      return "the disk of node \(node.id.number) " + (isFull ? "is full" : "does not respond")
    }
    return "the nodes cannot write a snapshot: \(disks.joined(separator: ", ")); see kvctl status"
  }
}
