internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Which snapshot is to be saved: one that holds all that was written before it was asked for.
enum SnapshotWish: Equatable {
  case exactly(LogPosition)
  /// The newest, which must reach this entry: nobody has told its position.
  case newest(from: LogIndex)

  /// Has the leader write a snapshot and waits until it stands on its disk, however long that
  /// takes.
  ///
  /// A request is answered within a minute, and a state of many gigabytes takes longer to write:
  /// then the leader's status tells when it is done.
  static func made(
    by client: KeyValueClient, within patience: Duration
  ) async throws -> (wish: SnapshotWish, bytes: UInt64?) {
    let end = ContinuousClock.now + patience
    let before = try await client.status()
    let known = before.nodes.first { $0.id == before.leader }?.lastIndex ?? .zero
    do throws(ClientError) {
      let answer = try await client.takeSnapshot(ifUnknown: .fail)
      return (.exactly(answer.position), answer.bytes)
    } catch {
      guard error.outcome == .unknown else { throw error }
    }
    var progress = ProgressBar()
    defer { progress.clear() }
    while !Interruption.isRequested, ContinuousClock.now < end {
      progress.update(share: nil, "the leader writes the snapshot")
      if let status = try? await client.status(),
        let leader = status.nodes.first(where: { $0.id == status.leader }),
        leader.snapshotIndex > known
      {
        return (.newest(from: leader.snapshotIndex), nil)
      }
      try? await Task.sleep(for: .milliseconds(500))
    }
    guard !Interruption.isRequested else { throw CommandFailure("interrupted") }
    throw CommandFailure(
      "no snapshot was written within \(Figures.seconds(patience / .seconds(1))): see the leader's "
        + "log, or raise --timeout", status: .unavailable)
  }
}
