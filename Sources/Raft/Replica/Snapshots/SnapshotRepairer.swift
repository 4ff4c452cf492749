internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Repairs a corrupt snapshot file with chunks of the other nodes' files. A newer snapshot, such as
/// the leader's, makes the repair unnecessary and ends it.
struct SnapshotRepairer: Sendable {
  private var repair: SnapshotRepairState?

  var nextDeadline: Instant { repair?.deadline ?? .distantFuture }

  mutating func begin(_ position: LogPosition, _ node: inout ReplicaState) {
    if let repair, repair.position.index >= position.index { return }
    // One election timeout is enough for a peer to read a chunk from disk and send it.
    repair = SnapshotRepairState(position, timeout: node.settings.consensus.maxElectionTimeout)
    node.effects.events.append(.repairSnapshot(position))
    node.effects.snapshots.append(.repair(position, nil))
  }

  mutating func supersede(through position: LogPosition) {
    if let repair, repair.position.index <= position.index { self.repair = nil }
  }

  /// Handles a progress report from the snapshot thread.
  mutating func progressed(
    _ position: LogPosition, _ progress: RepairProgress, _ node: inout ReplicaState
  ) {
    guard repair?.position == position else { return }
    switch progress {
    case .inProgress: node.effects.snapshots.append(.repair(position, nil))
    case .missing(let offset):
      repair?.recordMissing(offset, among: node.otherMembers, at: node.now)
      request(&node)
    case .failed: repair?.backOff(at: node.now)
    case .complete:
      node.effects.events.append(.repairedSnapshot(position, chunks: repair?.chunks ?? 0))
      repair = nil
    }
  }

  mutating func receive(_ chunk: SnapshotRepairChunk, from peer: NodeID, _ node: inout ReplicaState)
  {
    if repair?.accept(chunk, by: peer) == true {
      node.effects.snapshots.append(.repair(chunk.position, chunk))
    } else if repair?.isEmptyReply(chunk, by: peer) == true {
      repair?.tryNextPeer(among: node.otherMembers, at: node.now)
      request(&node)
    }
  }

  /// Tries the next peer after a chunk request times out, or restarts the repair when the backoff
  /// ends.
  mutating func timedOut(_ node: inout ReplicaState) {
    guard let position = repair?.position, case .backingOff? = repair?.stage else {
      repair?.tryNextPeer(among: node.otherMembers, at: node.now)
      return request(&node)
    }
    repair?.restart()
    node.effects.snapshots.append(.repair(position, nil))
  }

  /// Requests the missing bytes from the peer that `repair` has just chosen, if any.
  private func request(_ node: inout ReplicaState) {
    guard let repair, case .requesting(let peer, let offset, _) = repair.stage else { return }
    node.send(
      .chunkRequest(SnapshotChunkRequest(position: repair.position, offset: offset)), to: peer)
  }
}

extension ReplicaState {
  /// Repairs a corrupt on-disk log record. Entries that are still in memory are rewritten from
  /// there, and the others are requested from peers. Older entries that a snapshot covers need no
  /// repair.
  mutating func repairRecord(_ first: LogPosition, _ last: LogPosition) {
    guard last.index <= core.log.last.index, first.index <= last.index else { return }
    var entries: [Entry] = []
    var missing: [LogPosition] = []
    for number in first.index.number...last.index.number {
      guard let slot = core.log.slot(at: LogIndex(number)), slot.position.term == first.term else {
        continue
      }
      switch slot {
      case .entry(let entry): entries.append(entry)
      case .onDisk(let position): missing.append(position)
      case .faulty: break
      }
    }
    if !entries.isEmpty { rewrite(entries) }
    if !missing.isEmpty { queue.inputs.append(.corrupted(missing)) }
  }

  mutating func rewrite(_ entries: [Entry]) {
    effects.storage.append(.restore(entries))
    effects.events.append(.restoredEntries(entries[0].position, count: entries.count))
  }
}
