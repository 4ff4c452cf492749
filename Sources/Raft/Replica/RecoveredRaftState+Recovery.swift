package import RaftCore
internal import RaftTypes
package import WriteAheadLog

extension RecoveredRaftState {
  /// Converts the result of log recovery into the Raft core's initial state.
  /// - Parameter shutdown: Used only if the data directory is unchanged since that shutdown.
  package init(_ recovery: Recovery, after shutdown: CleanShutdownRecord? = nil) {
    let snapshot: SnapshotDescriptor?
    let covered: LogPosition?
    let isStateValid: Bool
    switch recovery.state {
    case .intact(let file):
      (snapshot, covered, isStateValid) = (file?.descriptor, file?.descriptor.position, true)
    case .lost(let lost):
      (snapshot, covered, isStateValid) = (lost.descriptor, lost.position, false)
    }
    var base = covered ?? .origin
    var slots = recovery.slots
    if let covered, let first = slots.first, first.position.index <= covered.index {
      // Keep entries that the snapshot already covers, because lagging followers may need them. If
      // any of these entries is corrupt, the log starts after the last corrupt entry. Otherwise it
      // starts after the oldest entry.
      let lastCorrupt = slots.lastIndex { slot in
        if case .faulty(let position) = slot { position.index <= covered.index } else { false }
      }
      let cut = lastCorrupt ?? 0
      base = slots[cut].position
      slots.removeFirst(cut + 1)
    }
    self.init(
      ballot: recovery.ballot, incarnation: recovery.identity.incarnation, snapshot: snapshot,
      base: base, slots: slots, isStateValid: isStateValid)
    (possiblyTornFrom, lostEnd) = (recovery.possiblyTornFrom, recovery.lostEnd)
    unloadedWeights = Array(recovery.unloadedWeights.dropFirst(recovery.slots.count - slots.count))
    if let shutdown { adopt(shutdown) }
  }

  /// Restores the commit index that was saved at the last clean shutdown. Does nothing if the disk
  /// incarnation or the position of the last log entry has changed since then.
  package mutating func adopt(_ shutdown: CleanShutdownRecord) {
    guard shutdown.incarnation == incarnation, shutdown.logEnd == slots.last?.position ?? base
    else { return }
    commit = shutdown.commit
  }
}
