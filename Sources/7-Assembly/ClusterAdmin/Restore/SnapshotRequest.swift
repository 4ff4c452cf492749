package import AdminSupport
internal import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// Which snapshot to download: one that contains every write from before the request.
package enum SnapshotRequest: Equatable {
  case exactly(LogPosition)
  /// The newest, which must reach this entry: nobody has told its position.
  case newest(from: LogIndex)

  /// Has the leader write a snapshot, and waits until it is on the leader's disk.
  ///
  /// A request times out after a minute, and a state of many gigabytes takes longer to write. Then
  /// the leader's status shows when it is done.
  package static func made(
    by client: KeyValueClient, within timeout: Duration, monitor: any ProgressMonitor
  ) async throws -> (request: SnapshotRequest, bytes: UInt64?) {
    let end = ContinuousClock.now + timeout
    let before = try await client.status()
    let known = before.nodes.first { $0.id == before.leader }?.lastIndex ?? .zero
    do throws(ClientError) {
      let answer = try await client.takeSnapshot(ifUnknown: .fail)
      return (.exactly(answer.position), answer.bytes)
    } catch {
      guard error.outcome == .unknown else { throw error }
    }
    defer { monitor.clear() }
    while !monitor.isInterrupted, ContinuousClock.now < end {
      monitor.update(share: nil, "the leader is writing the snapshot")
      if let status = try? await client.status(),
        let leader = status.nodes.first(where: { $0.id == status.leader }),
        leader.snapshotIndex > known
      {
        return (.newest(from: leader.snapshotIndex), nil)
      }
      try? await Task.sleep(for: .milliseconds(500))
    }
    guard !monitor.isInterrupted else { throw CommandFailure("interrupted") }
    throw CommandFailure(
      "no snapshot was written within \(Figures.seconds(timeout / .seconds(1))): see the leader's "
        + "log, or raise --timeout", status: .unavailable)
  }
}
