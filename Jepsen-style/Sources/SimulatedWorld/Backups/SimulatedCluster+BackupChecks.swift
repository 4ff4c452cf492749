internal import Backups
internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import KeyValueStore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// Backups that the status calls working restore to the reference store's state at any covered
// second. A second is covered from the newest chain's snapshot to its heartbeat.
extension SimulatedCluster {
  typealias RestoredBackup = BackupReader<SimulatedDisk>.RestoredState

  /// Restores as `kvctl restore` does.
  static func restore(_ disk: SimulatedDisk, at second: UInt64?, overwritesKeys: Bool = false)
    throws -> RestoredBackup
  {
    let restorer = BackupRestorer(
      disk, named: "backup.to", at: second.map { LogTime(milliseconds: $0 * 1000) },
      overwritesKeys: overwritesKeys, load: { try? SnapshotLoader.load($0, on: disk) },
      formatTime: { "\($0.milliseconds) ms" }, warn: { _ in })
    return try restorer.state(from: BackupReader(disk, only: restorer.choose(nil)))
  }

  func checkBackups(of node: SimulatedNode, after job: BackupJob, _ outcome: BackupJob.Outcome)
    throws(SimulationViolation)
  {
    guard let volume = node.backupVolume, let process = volume.process, !volume.disk.isDown else {
      return
    }
    try checkRoom(on: volume, of: node, after: job, outcome)
    guard case .writeHeartbeat(_, let time, let snapshot) = job, case .done = outcome,
      process.scheduler.failure == nil, let committed = volume.committedAtRead[time]
    else { return }
    // The status does not yet know whether the directory has another cluster's files.
    for case .prune in process.jobs[.snapshot] ?? [] { return }
    let isNew = committed > process.coveredIndex
    process.coveredIndex = committed
    guard isNew || volume.random.chance(1, in: 10) else { return }
    do {
      try check(try Self.restore(volume.disk, at: nil), at: nil, covering: committed)
      // A newer chain may have replaced the heartbeat's while its job was queued.
      guard volume.disk.inode(snapshot.name) != nil else { return }
      let taken = try SnapshotReader(volume.disk, path: snapshot.name).descriptor.logTime
      let first = max(snapshot.createdAt, taken.milliseconds / 1000)
      let end = time.milliseconds / 1000
      if first < end {
        let second = first + volume.random.below(end - first)
        let state = try Self.restore(volume.disk, at: second, overwritesKeys: true)
        try check(state, at: second, covering: committed)
        reach(.backupRestoredAtSecond)
      }
      // An earlier second may be in a gap or pruned, but never has the wrong state.
      let earlier = min(first, end) - 1 - volume.random.below(10)
      if let state = try? Self.restore(volume.disk, at: earlier, overwritesKeys: true),
        earlier >= volume.inherited?.eraStart ?? 0, state.descriptor.cluster == cluster,
        !state.rollbacks.contains(where: \.isChosen)
      {
        // Before a gap, an entry is owed only if it was committed when an earlier heartbeat's read
        // began.
        let reads = volume.committedAtRead.filter { $0.key.milliseconds / 1000 > earlier }
        try check(state, at: earlier, covering: reads.values.min() ?? .zero)
      }
      if volume.random.chance(1, in: 4) { try checkInterruptedCopy(of: volume) }
      if volume.random.chance(1, in: 3) { try checkInheritedBackups(on: volume) }
    } catch {
      throw SimulationViolation("backups: \(node.id) calls its backups working, but: \(error)")
    }
  }

  /// - Parameter committed: Entries through this index must be included, if they are early enough.
  private func check(_ state: RestoredBackup, at second: UInt64?, covering committed: LogIndex)
    throws
  {
    let (index, end) = (state.store.appliedIndex, second.map { $0 * 1000 + 999 } ?? .max)
    let name = "the restore at \(second.map { "second \($0)" } ?? "the end")"
    guard state.descriptor.cluster == cluster, oracle.isCommitted(state.descriptor.position),
      try state.store.read(RangeQuery(range: .all)) == oracle.responseChecker.allKeys(at: index)
    else { throw SimulationViolation("\(name) differs from the reference store at \(index)") }
    guard state.store.appliedTime.milliseconds <= end else {
      throw SimulationViolation("\(name) includes the later entry \(index)")
    }
    guard index < committed, let next = oracle.committedEntry(at: index.next),
      next.logTime.milliseconds <= end
    else { return }
    throw SimulationViolation("\(name) lacks \(next.position)")
  }

  /// Cuts off the newest log file in a copy of the directory, which must restore without it.
  private func checkInterruptedCopy(of volume: BackupVolume) throws {
    let copy = volume.disk.copy()
    let files = try copy.list("").compactMap(BackupFile.init(name:))
    let newest = try Self.restore(copy, at: nil)
    let last = files.filter {
      $0.cluster == cluster && $0.entries.upperBound == newest.store.appliedIndex.number
    }
    guard last.count == 1, let log = last.first, log.kind == .log,
      files.allSatisfy({ $0.createdAt <= log.createdAt })
    else { return }
    let file = try copy.open(log.name)
    try file.truncate(to: Int(volume.random.below(UInt64(try file.size()))))
    let state = try Self.restore(copy, at: nil)
    try check(state, at: nil, covering: LogIndex(log.entries.lowerBound - 1))
    guard state.store.appliedIndex < newest.store.appliedIndex else { return }
    guard state.cutOffFile == log.name else {
      throw SimulationViolation("the restore does not say that \(log.name) is cut off")
    }
    reach(.interruptedCopyRestored)
  }

  private func checkRoom(
    on volume: BackupVolume, of node: SimulatedNode, after job: BackupJob,
    _ outcome: BackupJob.Outcome
  ) throws(SimulationViolation) {
    guard volume.sharesDataDisk, let free = try? volume.disk.freeSpace() else { return }
    if case .failed = outcome { return }
    // A file's headers and their padding to a sector are not counted in advance.
    let needed =
      switch job {
      case .makeRoom: BackupVolume.reserve
      case .writeSnapshot: BackupVolume.reserve - 5000
      case _: 0
      }
    guard free < needed else { return }
    throw SimulationViolation("backups: \(node.id) leaves only \(free) bytes for its data")
  }

  /// Heals the backup disks. The backups of a node that is in sync must then work again by
  /// themselves, within the delay after a failed snapshot.
  func runBackupPhase() throws(SimulationViolation) {
    guard parameters.makesBackups else { return }
    for volume in nodes.compactMap(\.backupVolume) { heal(volume) }
    let (committed, start) = (oracle.lastCommitted, now)
    let processes = nodes.compactMap { node in node.backupVolume?.process.map { (node, $0) } }
    func lagging() -> (SimulatedNode, BackupProcess)? {
      processes.first { node, process in
        let isInSync = process.lastConfirmation.map { $0 + .seconds(3) > now } ?? false
        return node.backupVolume?.process === process && isInSync
          && (process.coveredIndex < committed || process.scheduler.reportedFailure != nil)
      }
    }
    while let (node, process) = lagging() {
      if node.backupVolume?.inherited != nil,
        process.scheduler.reportedFailure?.hasPrefix("backup.to also has") == true
      {
        return exempt(.backupsOfLaterEpoch)
      }
      guard now < start + .seconds(100) else {
        throw SimulationViolation(
          "backups: those of \(node.id) end before \(committed) on a healthy disk: "
            + (process.scheduler.reportedFailure ?? "no failure is reported"))
      }
      try run(until: now + .seconds(1))
    }
  }
}
