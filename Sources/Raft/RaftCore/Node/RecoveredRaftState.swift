public import RaftTypes

/// The Raft state read from disk at startup.
public struct RecoveredRaftState: Hashable, Sendable {
  public var ballot: HardState
  public var incarnation: DiskIncarnation
  public var snapshot: SnapshotDescriptor?
  /// The log position just before the first entry in `slots`.
  public var base: LogPosition
  public var slots: [LogSlot]
  /// False if the snapshot preceding the log is corrupt, so the state could not be loaded.
  /// `snapshot` is then nil or only a descriptor.
  public var isStateValid: Bool
  /// The commit index, if the node recorded it together with this log. Entries up to here are
  /// applied without waiting for a leader.
  public var commit: LogIndex?
  /// Corrupt slots from this index on may come from a write that a crash interrupted.
  package var possiblyTornFrom: LogIndex?
  /// Where the log is known to have ended, if the disk has since lost entries up to there.
  package var lostEnd: LogPosition?
  /// For each leading slot, its size (`Entry.weight`) if its body was left on disk, or else 0.
  package var unloadedWeights: [UInt32] = []

  public init(
    ballot: HardState, incarnation: DiskIncarnation, snapshot: SnapshotDescriptor?,
    base: LogPosition, slots: [LogSlot], isStateValid: Bool = true
  ) {
    self.ballot = ballot
    self.incarnation = incarnation
    self.snapshot = snapshot
    self.base = base
    self.slots = slots
    self.isStateValid = isStateValid
  }
}

extension RecoveredRaftState {
  /// The term and vote to start with. The log may contain a later term than the stored hard state,
  /// because log writes do not wait for the hard state to be synced. The node then starts in that
  /// term with no vote. This is safe because a vote is sent only once it is durable (§5.2).
  var effectiveHardState: HardState {
    let seen = max(slots.last?.position.term ?? base.term, snapshot?.position.term ?? .zero)
    guard ballot.term >= seen else { return HardState(term: seen, vote: nil) }
    return ballot
  }

  /// The log time of the latest readable entry.
  var logTime: LogTime {
    var newest = snapshot?.logTime ?? .zero
    for case .entry(let entry) in slots.reversed() {
      newest = max(newest, entry.logTime)
      break
    }
    return newest
  }
}

extension RaftNode {
  /// Makes the snapshot, hard state and log consistent after a crash between related writes. The
  /// first call to `step` returns the necessary writes in its effects.
  mutating func reconcile() {
    if ballot != durableHardState { effects.ballot = ballot }
    guard let snapshot else { return }
    let index = snapshot.position.index
    precondition(
      log.base.index <= index,
      "RaftNode \(id): the log starts behind \(log.base), its newest snapshot ends at \(index)")
    if !log.holds(snapshot.position) {
      // The log ends before the snapshot or conflicts with it. Discard the log, because the
      // snapshot contains only committed entries and takes precedence.
      configurations.reset(to: snapshot, keepingTail: false)
      effects.logWrites.append(log.reset(to: snapshot))
    } else if let faulty = log.faulty.first, faulty <= index {
      // Corrupt slots that the snapshot covers need no repair.
      log.compact(through: index)
      effects.compactThrough = index
    }
  }
}
