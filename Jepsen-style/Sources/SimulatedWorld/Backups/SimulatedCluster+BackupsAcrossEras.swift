internal import Backups
internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import KeyValueStore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// Backup volumes survive a disaster. They are restored from, show rollbacks, and keep what is lost.
extension SimulatedCluster {
  /// Lets the operator restore the next epoch from a backup directory, through production code.
  func offerBackupsForRestore() {
    for volume in nodes.compactMap(\.backupVolume) { heal(volume) }
    let states = nodes.lazy.compactMap(\.backupVolume).compactMap {
      try? Self.restore($0.disk, at: nil)
    }
    guard let state = states.first(where: { isOfThisHistory($0) }) else { return }
    era.snapshots.append(
      SavedState(store: state.store, descriptor: state.descriptor, oracle: oracle))
  }

  /// False for the backups of a node that has not run since an earlier disaster.
  private func isOfThisHistory(_ state: RestoredBackup) -> Bool {
    let position = state.descriptor.position
    return state.descriptor.cluster == cluster
      && oracle.committedEntry(at: position.index).map { ($0.position, $0.logTime) }
        .map { $0 == (position, state.store.appliedTime) } == true
  }

  func passBackupVolumes(to origin: EraOrigin, byRollback: Bool) {
    let start = (origin.time.nanoseconds / 1_000_000 + UInt64(era.wallOffset)) / 1000 + 2
    for (old, new) in zip(nodes, origin.nodes) {
      guard let former = old.backupVolume else { continue }
      let volume = BackupVolume(former.disk.copy(), random: former.random.split())
      let state = try? Self.restore(volume.disk, at: nil)
      let end = state?.completeUntil.map { $0.milliseconds / 1000 }
        .flatMap { second in
          (try? Self.restore(volume.disk, at: second)).map { (second, $0.store.stateHash) }
        }
      volume.inherited = InheritedBackups(
        names: volume.disk.files.map(\.path).filter { !$0.hasSuffix(".partial") }, end: end,
        isAfterRollback: byRollback, eraStart: start)
      new.backupVolume = volume
    }
  }

  /// Checks that the files from before a new epoch or a marked rollback stay, and still restore.
  func checkInheritedBackups(on volume: BackupVolume) throws {
    guard let inherited = volume.inherited else { return }
    let names = volume.disk.files.map(\.path)
    let isMarked = names.contains { $0.hasSuffix(".rollback") && !inherited.names.contains($0) }
    guard isMarked || !inherited.isAfterRollback else { return }
    if let name = inherited.names.first(where: { !names.contains($0) }) {
      throw SimulationViolation("\(name), from before the disaster, has been deleted")
    }
    guard let (second, hash) = inherited.end else { return }
    let state = try Self.restore(volume.disk, at: second)
    guard state.store.stateHash == hash else {
      let lastWrite =
        inherited.names.compactMap(BackupFile.init(name:)).map(\.createdAt).max() ?? .max
      if !inherited.isAfterRollback, state.descriptor.cluster == cluster,
        state.store.appliedTime.milliseconds / 1000 > lastWrite
      {
        return exempt(.recoveredEntriesRestored)
      }
      throw SimulationViolation("second \(second), from before the disaster, has another state")
    }
    reach(.lostHistoryRestored)
  }

  /// A node that lags, or whose own disk is an old copy, must not report a rollback.
  func checkReport(of rollback: Revision?, by node: SimulatedNode) throws(SimulationViolation) {
    guard rollback != nil else { return }
    guard node.backupVolume?.inherited?.isAfterRollback == true else {
      throw SimulationViolation("backups: \(node.id) reports a rollback, and there was none")
    }
    reach(.rollbackReported)
  }

  /// Runs `kvctl cluster raise-revision` for as long as the node reports a rollback.
  func raiseRevisionIfReported(by node: SimulatedNode) {
    guard let bound = node.backupVolume?.process?.rollback,
      let store = node.process?.replica.state.store, store.revision < bound
    else { return }
    let second = UInt32(node.clock.wall(now).milliseconds / 1000)
    let target = max(bound, Store.raisedRevision(at: second, after: store.revision))
    let command = Command(.raiseRevision(target))
    guard command.level <= store.level else { return }
    runCheck { () throws(SimulationViolation) in
      guard target.number <= era.numbers.floor.revision else { return }
      throw SimulationViolation("issued twice: the raise to \(target.number) is too small")
    }
    _ = sendOperatorRequest(node, .write(command.encoded()[...]))
  }

  /// Whether a report of this era's rollback has ended with a raise.
  func hasRaisedRevision() -> Bool {
    let revision = oracle.responseChecker.store.revision
    let bounds = nodes.compactMap { $0.backupVolume?.process?.rollback?.number }
    guard let bound = bounds.max(), bound <= revision else { return false }
    guard revision > era.numbers.floor.revision else { return false }
    reach(.revisionRaised)
    return true
  }
}
