internal import Backups
internal import ClientServices
internal import Determinism
internal import Faults
internal import RaftTypes
internal import Replica
internal import SimulatedStorage

// Runs each node's production backups on its second disk, and injects that disk's faults.
extension SimulatedCluster {
  func startBackups(on node: SimulatedNode) {
    guard parameters.makesBackups else { return }
    let volume =
      node.backupVolume
      ?? BackupVolume(SimulatedDisk(), random: SeededRandom(seed: cluster.number ^ node.id.number))
    node.backupVolume = volume
    volume.process = BackupProcess(of: node, on: volume, in: cluster)
    runInProcess(of: node, after: .zero) { $0.tickBackups(of: node) }
  }

  func backUp(_ effects: ReplicaEffects, of node: SimulatedNode) {
    guard parameters.makesBackups else { return }
    if !effects.applied.isEmpty {
      stepBackups(of: node, .applied(effects.applied, hashes: effects.appliedHashes))
    }
    for case .quarantined in effects.events { stepBackups(of: node, .diverged) }
  }

  /// A clean stop writes the last entries. A crash interrupts the jobs in progress.
  func endBackups(on node: SimulatedNode, by crashKind: CrashKind?) {
    guard let volume = node.backupVolume, let process = volume.process else { return }
    defer { volume.process = nil }
    guard now >= volume.hungUntil, !volume.isCutOff else { return }
    guard let crashKind else {
      stepBackups(of: node, .stop)
      while !process.scheduler.isStopped {
        finishBackupJob(of: node, process.jobs[.log]?.isEmpty == false ? .log : .snapshot)
      }
      return
    }
    volume.disk.crash(after: Int(volume.random.below(8)))
    for queue in [BackupJob.Queue.snapshot, .log] {
      if let job = process.jobs[queue]?.first { _ = process.runners[queue]?.run(job) }
    }
    if crashKind == .power { volume.disk.restart(afterPowerLoss: &volume.random) }
    volume.disk.restart()
  }

  /// Schedules work that waits while the process is suspended, and is dropped if it exits.
  private func runInProcess(
    of node: SimulatedNode, after delay: TimeSpan, _ work: @escaping (SimulatedCluster) -> Void
  ) {
    let event = SimulationEvent.host { [unowned self, runID = node.runID] in
      guard node.runID == runID else { return }
      guard node.pausedUntil == nil else {
        return runInProcess(of: node, after: .milliseconds(100), work)
      }
      work(self)
    }
    schedule(event, in: delay)
  }

  private func tickBackups(of node: SimulatedNode) {
    if let volume = node.backupVolume { injectFault(into: volume, of: node) }
    stepBackups(of: node, .tick(copyFailure: nil))
    raiseRevisionIfReported(by: node)
    let wait = 1005 - node.clock.wall(now).milliseconds % 1000
    runInProcess(of: node, after: .milliseconds(wait)) { $0.tickBackups(of: node) }
  }

  private func stepBackups(of node: SimulatedNode, _ input: BackupScheduler.Input) {
    guard let process = node.backupVolume?.process else { return }
    let effects = process.scheduler.step(input) {
      node.process?.replica.backup.map { end, view in
        BackupJob.NodeState(
          end, view, now: node.clock.wall(now), canDecode: true, reserve: BackupVolume.reserve)
      }
    }
    for effect in effects {
      switch effect {
      case .run(let job):
        process.jobs[job.queue, default: []].append(job)
        if process.jobs[job.queue]?.count == 1 { beginBackupJob(of: node, job.queue) }
      case .confirm: confirmBackups(of: node, process)
      case .failureChanged(let failure):
        note("\(node.id)", "backups: \(failure ?? "they work again")")
        if failure?.contains("does not respond") == true { reach(.backupDiskHung) }
        if failure == nil { reach(.backupsResumed) }
        enqueue(.backupError(failure), to: node)
      case .compared(let rollback):
        runCheck { () throws(SimulationViolation) in try checkReport(of: rollback, by: node) }
        process.rollback = rollback
        enqueue(.backupsCompared(rollback: rollback), to: node)
      case .logError(let message): note("\(node.id)", message)
      }
    }
  }

  private func confirmBackups(of node: SimulatedNode, _ process: BackupProcess) {
    let (time, runID) = (node.clock.wall(now), node.runID)
    node.backupVolume?.committedAtRead.merge([time: oracle.lastCommitted], uniquingKeysWith: min)
    node.process?.services.synchronize(timeout: .seconds(Backups.Limits.confirmSeconds)) {
      [weak self, weak node] isCurrent in
      guard let self, let node, node.runID == runID else { return }
      if isCurrent { process.lastConfirmation = now }
      runInProcess(of: node, after: .zero) {
        $0.stepBackups(of: node, .confirmed(isCurrent ? time : nil))
      }
    }
  }

  private func beginBackupJob(of node: SimulatedNode, _ queue: BackupJob.Queue) {
    guard let volume = node.backupVolume else { return }
    // Snapshots take long enough for log files to be written meanwhile.
    let longest = TimeSpan.milliseconds(queue == .log ? 20 : [20, 1500].pick(&volume.random))
    runInProcess(of: node, after: volume.random.span(from: .milliseconds(1), to: longest)) {
      guard $0.now >= volume.hungUntil else {
        return $0.runInProcess(of: node, after: .milliseconds(200)) {
          $0.beginBackupJob(of: node, queue)
        }
      }
      $0.finishBackupJob(of: node, queue)
    }
  }

  private func finishBackupJob(of node: SimulatedNode, _ queue: BackupJob.Queue) {
    guard let volume = node.backupVolume, let process = volume.process,
      let job = process.jobs[queue]?.removeFirst()
    else { return }
    let (filesBefore, wasDown) = (volume.disk.names.count, volume.disk.isDown)
    guard let outcome = process.runners[queue]?.run(job) else { return }
    if volume.disk.isDown, !wasDown { reach(.backupFileCutOff) }
    if case .makeRoom = job, volume.disk.names.count < filesBefore { reach(.backupChainGaveWay) }
    if case .failed(let cause, _) = outcome {
      if cause.contains("is full") { reach(.backupDiskFull) }
      if cause.contains("leave room") { reach(.backupsLeftRoom) }
    }
    if process.jobs[queue]?.isEmpty == false { beginBackupJob(of: node, queue) }
    stepBackups(of: node, .finished(job, outcome))
    runCheck { () throws(SimulationViolation) in try checkBackups(of: node, after: job, outcome) }
  }

  private func injectFault(into volume: BackupVolume, of node: SimulatedNode) {
    if let end = volume.faultEnd {
      // A hang may outlast the safety phase, since it must last 20 s to be reported.
      if now >= end { heal(volume) }
      return
    }
    guard isSafetyPhase, volume.random.chance(1, in: 8) else { return }
    var span = volume.random.span(from: .seconds(1), to: .seconds(5))
    switch volume.random.below(4) {
    case 0:
      if volume.random.chance(1, in: 3) { span = .seconds(25) }
      volume.hungUntil = now + span
      note("\(node.id)", "the backup disk hangs")
    case 1:
      volume.isCutOff = true
      volume.disk.crash(after: Int(volume.random.below(12)))
      note("\(node.id)", "the backup disk is about to be cut off")
    case _:
      let floor = volume.sharesDataDisk ? BackupVolume.reserve - 4000 : 0
      volume.disk.capacity = volume.disk.used + floor + Int(volume.random.below(8000))
      note("\(node.id)", "the backup disk is almost full")
    }
    volume.faultEnd = now + span
  }

  func heal(_ volume: BackupVolume) {
    if volume.isCutOff { volume.disk.restart(afterPowerLoss: &volume.random) }
    (volume.isCutOff, volume.faultEnd, volume.hungUntil) = (false, nil, now)
    volume.disk.capacity = .max
  }
}
