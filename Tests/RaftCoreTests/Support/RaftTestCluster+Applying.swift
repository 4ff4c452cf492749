import Determinism
import RaftTypes

@testable import RaftCore

// The state machines and their snapshots.
extension RaftTestCluster {
  /// - Parameter wasSound: Whether the node's state machine was valid before this step.
  mutating func apply(
    _ effects: Effects, at id: NodeID, _ core: RaftNode, wasSound: Bool
  ) throws {
    if effects.quarantine != nil, servers[id]?.disk.snapshot != nil {
      servers[id]?.disk.lostState = true
    }
    if let snapshot = effects.install {
      try oracle.validate(snapshot)
      guard snapshot.position.index > servers[id]?.applied ?? .zero || !wasSound else {
        throw TestViolation("\(id) installs \(snapshot.position), which takes it back")
      }
      servers[id]?.applied = snapshot.position.index
      servers[id]?.hasDiverged = false
      servers[id]?.checksum = nil
      installs += 1
    }
    for entry in effects.committed {
      let isNew = try oracle.recordApplied(entry, after: servers[id]?.applied ?? .zero, by: id)
      servers[id]?.applied = entry.index
      if isNew { try checkQuorumHolds(entry.position, core) }
    }
    guard let server = servers[id], !effects.committed.isEmpty || server.applied > core.applied
    else { return }
    let checksum = latestChecksum(of: server)
    servers[id]?.checksum = checksum
    try step(id, .applied(server.applied, mark: checksum))
  }

  /// The server's latest state checksum. One is computed at every tenth index.
  private func latestChecksum(of server: TestServer) -> StateChecksum? {
    let index = LogIndex(server.applied.number / 10 * 10)
    guard index > .zero else { return nil }
    let hashError = server.hasDiverged ? server.hashError : 0
    return StateChecksum(index: index, hash: oracle.hash(at: index) ^ hashError)
  }

  /// Checks that an entry is on a quorum's disks when it commits (§5.3, pitfalls 4 and 12).
  private func checkQuorumHolds(_ position: LogPosition, _ core: RaftNode) throws {
    guard position.index > genesis.index, let membership = core.configurations.at(position.index)
    else { return }
    // Accept the configuration at the entry's index or the latest one, which the leader counts by.
    let holds = [membership, core.membership ?? membership].contains { configuration in
      Quorum.tally(in: configuration) { servers[$0]?.everHeld(position) ?? false } == .won
    }
    guard holds else {
      throw TestViolation("\(position) is committed and no quorum holds it")
    }
  }

  /// The snapshot that this node's state machine could write now.
  func descriptor(at id: NodeID) -> SnapshotDescriptor? {
    guard let applied = servers[id]?.applied, let entry = oracle.entry(at: applied),
      let membership = self[id].configurations.at(applied)
    else { return nil }
    return SnapshotDescriptor(
      position: entry.position, logTime: entry.logTime, membership: membership,
      cluster: ClusterID(7, epoch: 1), stateHash: oracle.hash(at: applied))
  }

  /// Writes a durable snapshot and reports it to the Raft core.
  mutating func takeSnapshot(at id: NodeID) throws {
    guard servers[id]?.hasDiverged == false, self[id].isStateValid,
      let snapshot = descriptor(at: id),
      snapshot.position.index > servers[id]?.disk.snapshot?.position.index ?? .zero
    else { return }
    servers[id]?.disk.snapshot = snapshot
    try step(id, .snapshotTaken(snapshot))
  }

  mutating func handle(
    _ effects: Effects, ofSnapshotsAt id: NodeID, _ core: RaftNode
  ) throws {
    for send in effects.snapshotSends where send.offset < snapshotSize {
      let chunk = SnapshotChunk(
        snapshot: send.snapshot, offset: send.offset, size: snapshotSize, bytes: [0])
      try transmit(
        Envelope(from: id, to: send.to, term: core.term, message: .snapshotChunk(chunk)))
    }
    for chunk in effects.chunks { try storeChunk(chunk, at: id) }
    for logRead in effects.logReads {
      guard let runID = servers[id]?.runID else { break }
      schedule(.logReadDone(id, runID: runID, logRead), after: diskDelay)
    }
    if snapshotsOnDemand, effects.stateWanted || effects.snapshotWanted { try takeSnapshot(at: id) }
  }

  /// Stores snapshot chunks that arrive in order, and acknowledges every chunk with the number of
  /// bytes received so far.
  private mutating func storeChunk(_ chunk: SnapshotChunk, at id: NodeID) throws {
    let position = chunk.snapshot.position
    var receiving = (position: position, received: UInt64(0))
    if let known = servers[id]?.receiving, known.position == position { receiving = known }
    if chunk.offset == receiving.received { receiving.received += UInt64(chunk.bytes.count) }
    servers[id]?.receiving = receiving
    try step(id, .chunkStored(position, received: receiving.received))
    if receiving.received == chunk.size, let runID = servers[id]?.runID {
      schedule(.snapshotComplete(id, runID: runID, chunk.snapshot), after: diskDelay)
    }
  }
}
