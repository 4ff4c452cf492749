internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Repairs a corrupt snapshot file with chunks of the other nodes' files. A newer snapshot, such as
/// the leader's, makes the repair unnecessary and ends it.
struct SnapshotRepairer: Sendable {
  private var repair: SnapshotRepair?

  var nextDeadline: Instant { repair?.deadline ?? .distantFuture }

  mutating func begin(_ position: LogPosition, _ node: inout ReplicaState) {
    if let repair, repair.position.index >= position.index { return }
    // A chunk is read from a disk and crosses the network once.
    repair = SnapshotRepair(position, patience: node.settings.consensus.electionMost)
    node.effects.events.append(.mendingSnapshot(position))
    node.effects.snapshots.append(.mend(position, nil))
  }

  mutating func supersede(through position: LogPosition) {
    if let repair, repair.position.index <= position.index { self.repair = nil }
  }

  /// How far the snapshot thread has come with the file.
  mutating func progressed(
    _ position: LogPosition, _ progress: MendingProgress, _ node: inout ReplicaState
  ) {
    guard repair?.position == position else { return }
    switch progress {
    case .going: node.effects.snapshots.append(.mend(position, nil))
    case .missing(let offset):
      repair?.miss(offset, among: node.otherMembers, at: node.now)
      request(&node)
    case .stuck: repair?.rest(at: node.now)
    case .whole:
      node.effects.events.append(.mendedSnapshot(position, pieces: repair?.pieces ?? 0))
      repair = nil
    }
  }

  mutating func receive(_ piece: SnapshotPiece, from peer: NodeID, _ node: inout ReplicaState) {
    if repair?.answered(piece, by: peer) == true {
      node.effects.snapshots.append(.mend(piece.position, piece))
    } else if repair?.isDenial(piece, by: peer) == true {
      repair?.goOn(among: node.otherMembers, at: node.now)
      request(&node)
    }
  }

  /// Tries the next node if one is silent, and all of them again after a pause.
  mutating func timedOut(_ node: inout ReplicaState) {
    guard let position = repair?.position, case .resting? = repair?.stage else {
      repair?.goOn(among: node.otherMembers, at: node.now)
      return request(&node)
    }
    repair?.beginAnew()
    node.effects.snapshots.append(.mend(position, nil))
  }

  /// Requests the missing bytes from the peer that `repair` has just chosen, if any.
  private func request(_ node: inout ReplicaState) {
    guard let repair, case .asking(let peer, let offset, _) = repair.stage else { return }
    node.send(.pieceRequest(PieceRequest(position: repair.position, offset: offset)), to: peer)
  }
}

extension ReplicaState {
  /// Repairs a corrupt record of the log. Entries that are in memory are written again, the others
  /// are requested from peers; a snapshot covers older ones.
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
    if !missing.isEmpty { queue.inputs.append(.rotted(missing)) }
  }

  mutating func rewrite(_ entries: [Entry]) {
    effects.storage.append(.restore(entries))
    effects.events.append(.restoredEntries(entries[0].position, count: entries.count))
  }
}
