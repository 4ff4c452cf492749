internal import Determinism
internal import RaftTypes

// Detects a diverged state machine. Identical logs produce identical states unless a machine is
// faulty, so nodes compare their state hashes at each `snapshotMark` log entry. A node whose hash
// differs from the majority's stops using (quarantines) its state and installs another node's
// snapshot (pitfall 50).
extension RaftNode {
  /// The number of local checksums kept for comparison with late replies.
  private static let checksumHistorySize = 8

  mutating func recordApplied(_ index: LogIndex, _ checksum: StateChecksum?) {
    applied = max(applied, index)
    guard isStateValid, let checksum, checksum != checksums.last else { return }
    checksums.append(checksum)
    if checksums.count > Self.checksumHistorySize { checksums.removeFirst() }
    compareChecksums(at: checksum.index)
    // A quorum of followers may have agreed on a checksum before the leader computed its own, so
    // compare the two now.
    if let agreed = role.leadership?.agreed { compare(with: agreed) }
  }

  /// On the leader, compares the voters' checksums at `index`. A checksum shared by a quorum is
  /// taken as correct.
  mutating func compareChecksums(at index: LogIndex) {
    guard case .leader(let leadership) = role, let membership,
      index > leadership.agreed?.index ?? .zero
    else { return }
    let (id, own) = (id, checksums.last { $0.index == index }?.hash)
    let hash = { (voter: NodeID) -> UInt64? in
      if voter == id { return own }
      guard let checksum = leadership.progress[voter]?.mark, checksum.index == index else {
        return nil
      }
      return checksum.hash
    }
    let candidates = membership.members.keys.filter(membership.isVoter).compactMap(hash)
    let isShared = { (candidate: UInt64) in
      Quorum.tally(in: membership) { voter in hash(voter).map { $0 == candidate } }
    }
    if let agreed = candidates.first(where: { isShared($0) == .won }) {
      let checksum = StateChecksum(index: index, hash: agreed)
      role.leadership?.agreed = checksum
      compare(with: checksum)
      role.leadership?.checksumConflict = nil
    } else if candidates.contains(where: { $0 != candidates[0] }),
      leadership.checksumConflict == nil
    {
      role.leadership?.checksumConflict = StateChecksumConflict(index: index, since: now)
    }
  }

  /// Reports divergence if the voters' state checksums disagree and, after ten election timeouts,
  /// still no checksum is shared by a quorum.
  mutating func checkConflictTimeout(_ leadership: CopyOnWriteBox<LeaderState>) {
    guard let checksumConflict = leadership.checksumConflict,
      now >= checksumConflict.since + settings.maxElectionTimeout * 10
    else { return }
    effects.divergence = checksumConflict.index
  }

  /// Quarantines the local state if its checksum differs from the one that a quorum agreed on.
  mutating func compare(with agreed: StateChecksum) {
    guard isStateValid, let own = checksums.last(where: { $0.index == agreed.index }),
      own.hash != agreed.hash
    else { return }
    isStateValid = false
    checksums = []
    effects.quarantine = StateHashMismatch(found: own, agreed: agreed)
    if isLeader { becomeFollower(nil, in: term) }
  }
}
