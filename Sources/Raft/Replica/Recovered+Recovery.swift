package import RaftCore
internal import RaftTypes
package import WriteAheadLog

extension Recovered {
  /// What the disk had, in the form that consensus needs: the log after a known position.
  /// - Parameter shutdown: counts only if the directory is as that stop left it.
  package init(_ recovery: Recovery, after shutdown: CleanShutdown? = nil) {
    let snapshot: SnapshotDescriptor?
    let covered: LogPosition?
    let stateIsSound: Bool
    switch recovery.state {
    case .sound(let file):
      (snapshot, covered, stateIsSound) = (file?.descriptor, file?.descriptor.position, true)
    case .lost(let lost):
      (snapshot, covered, stateIsSound) = (lost.descriptor, lost.position, false)
    }
    var base = covered ?? .origin
    var slots = recovery.slots
    if let covered, let first = slots.first, first.position.index <= covered.index {
      // Entries before the snapshot are kept for slow followers. The base is the first of them, or
      // the last damaged one, which the snapshot covers.
      let rotten = slots.lastIndex { slot in
        if case .faulty(let position) = slot { position.index <= covered.index } else { false }
      }
      let cut = rotten ?? 0
      base = slots[cut].position
      slots.removeFirst(cut + 1)
    }
    self.init(
      ballot: recovery.ballot, incarnation: recovery.identity.incarnation, snapshot: snapshot,
      base: base, slots: slots, stateIsSound: stateIsSound)
    if let shutdown { adopt(shutdown) }
  }

  /// Takes the commit index of a clean stop, unless the disk or the log is another one by now.
  package mutating func adopt(_ shutdown: CleanShutdown) {
    guard shutdown.incarnation == incarnation, shutdown.logEnd == slots.last?.position ?? base
    else { return }
    commit = shutdown.commit
  }
}
