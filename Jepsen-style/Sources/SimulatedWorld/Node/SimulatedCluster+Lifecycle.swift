internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts
internal import SimulatedStorage
internal import WriteAheadLog

// Node startup, recovery, shutdown and crashes.
extension SimulatedCluster {
  func start(_ node: SimulatedNode) throws(SimulationViolation) {
    guard !node.isPermanentlyDown else { return }
    guard try prepareDisk(node) else {
      schedule(.start(node.nodeIndex), in: .seconds(1))
      return
    }
    node.runID += 1
    node.supportedLevel = node.nextSupportedLevel.take() ?? node.supportedLevel
    node.pausedUntil = nil
    node.backlog = []
    guard let (log, recovery, store) = try recover(node) else { return }
    let shutdown: CleanShutdownRecord?
    do throws(LogError) { shutdown = try CleanShutdownRecord.take(from: node.disk) } catch {
      throw SimulationViolation("\(node.id) cannot remove the record of its clean stop: \(error)")
    }
    guard let epochs = try? RecoveryEpochFile.read(node.disk, of: recovery.identity.cluster) else {
      throw SimulationViolation("\(node.id) cannot read which epochs have superseded it")
    }
    var settings = replicaSettings(node)
    settings.supersession = epochs.supersessions.first
    let process = NodeProcess(
      Replica(
        settings: settings, recovered: RecoveredRaftState(recovery, after: shutdown),
        store: store,
        seed: diskRandom.next(), at: node.clock.local(now)),
      SimulatedStorageWorker(log, hardState: node.hardState, durable: DurableLogTracker(recovery)),
      SimulatedSnapshotWorker(node.disk, chunkBytes: parameters.chunkBytes),
      SimulatedAPIServiceHost(of: node, in: self), recovery.identity, epochs)
    process.damagedSnapshots = recovery.damaged.map(\.index)
    process.servedBeforeStart = node.served
    node.process = process
    if !process.view.isStateValid { reach(.startWithoutState) }
    node.unresponsiveSince = nil
    scheduleStaleReads(afterStartOf: node)
    note("\(node.id)", "starts: \(node.hardState), log \(log.last), \(recovery.notes)")
    for peer in nodes where peer !== node {
      redial(node.nodeIndex, peer.nodeIndex)
      // A run's first connections are never dialed, and the peer would pass for an earlier release.
      if network[node.nodeIndex, peer.nodeIndex].isUp { reportLevel(of: peer, to: node) }
    }
    copyDirectory(of: node)
    for position in recovery.damaged.prefix(1) { enqueue(.snapshotDamaged(position), to: node) }
    startHosting(on: node)
    startBackups(on: node)
    enqueue(.details(NodeProcessInfo(), conditions: []), to: node)
    enqueue(.timePassed, to: node)
  }

  private func recover(
    _ node: SimulatedNode
  ) throws(SimulationViolation) -> (WriteAheadLog<SimulatedDisk>, Recovery, Store)? {
    let openResult: LogOpenResult<SimulatedDisk>
    var state: Result<Store, SnapshotError>?
    let limit = LogLoadLimit(bytes: 256, isNeeded: AddressTablePreview.dependsOn)
    do throws(LogError) {
      openResult = try WriteAheadLog.open(
        node.disk, logOptions, renewal: newIncarnation(),
        loading: parameters.limitsClients ? limit : nil
      ) { reader throws(LogError) in
        state = try SnapshotLoader.read(&reader)
      }
    } catch {
      guard case .diskFull = error else {
        throw SimulationViolation("\(node.id) cannot recover from a crash: \(error)")
      }
      // Retry later: the full-disk fault ends by itself.
      schedule(.start(node.nodeIndex), in: .milliseconds(500))
      return nil
    }
    guard case .opened(let log, let recovery) = openResult else {
      throw SimulationViolation("\(node.id): a formatted disk is empty after a crash")
    }
    node.incarnation = recovery.identity.incarnation
    try checkRecovery(node, log, recovery)
    if recovery.unloadedWeights.contains(where: { $0 > 0 }) { reach(.logLeftOnDisk) }
    guard let snapshot = recovery.snapshot else { return (log, recovery, Store()) }
    guard case .success(let store)? = state else {
      throw SimulationViolation(
        "\(node.id): the snapshot \(snapshot.path) cannot be loaded: \(String(describing: state))")
    }
    return (log, recovery, store)
  }

  /// Checks that a crash lost no synced log entries or hard state (pitfalls 2 and 4).
  private func checkRecovery(
    _ node: SimulatedNode, _ log: WriteAheadLog<SimulatedDisk>, _ recovery: Recovery
  ) throws(SimulationViolation) {
    let snapshot = recovery.snapshot?.descriptor.position
    guard node.preservesSyncedEntries(log.last, snapshot: snapshot) else {
      throw SimulationViolation(
        "\(node.id) had synced \(node.synced), after the crash its log ends at \(log.last)")
    }
    try checkRecordedEnd(node, recovery)
    if log.last < node.synced { exempt(.interruptedOverwrite) }
    let hardState = recovery.ballot
    guard
      hardState.term > node.hardState.term || hardState == node.hardState
        || (hardState.term == node.hardState.term && node.hardState.vote == nil)
    else {
      throw SimulationViolation(
        "\(node.id) had saved \(node.hardState), the crash left \(recovery.ballot)")
    }
    node.recordRecovery(log.last, hardState)
  }

  // Whether a starting node enables lease reads. The result can differ between starts, as if an
  // operator had changed the setting.
  private func offersLeaseReads() -> Bool {
    switch parameters.leaseReads {
    case .none: false
    case .all: true
    case .some: diskRandom.chance(2, in: 3)
    }
  }

  private func replicaSettings(_ node: SimulatedNode) -> ReplicaSettings {
    var settings = ReplicaSettings(
      id: node.id, incarnation: node.incarnation, cluster: cluster,
      consensus: self.settings.with(leaseReads: offersLeaseReads()), pid: UInt32(node.nodeIndex),
      clientAddress: "\(node.id):2", peerAddress: "\(node.id):1",
      virtualAddress: isWitness(node) ? nil : "10.0.0.1:1")
    settings.isWitness = isWitness(node)
    settings.makesBackups = parameters.makesBackups
    if node.host != nil { settings.addressLeasePolicy = leasePolicy(.fence) }
    settings.servesAddresses = parameters.services > 0 && !settings.isWitness
    settings.limits.minSnapshotBytes = 1 << 20
    settings.limits.minIdleBytes = 1 << 10
    settings.limits.minShutdownSnapshotBytes = 1 << 10
    settings.limits.minSnapshotEntries = parameters.markEntries
    if parameters.limitsClients { settings.limits.memoryReserve = MemoryLimitChecker.reserve }
    settings.limits.chunkBytes = parameters.chunkBytes
    // In some simulations, let the replica do very little work per event-loop iteration. This
    // forces it to postpone applying entries and to evaluate transactions off the event loop.
    if parameters.tailBytes == 0 { settings.limits.workPerStep = 3 }
    return settings
  }

  /// Crashes the process, interrupting any storage work in progress.
  func crash(_ node: SimulatedNode, _ crashKind: CrashKind) {
    node.pendingCrash = nil
    guard let process = node.process else {
      if crashKind == .power {
        node.lostPower = true
        node.host?.losePower()
      }
      return
    }
    statistics.faults.add(crashKind == .power ? .powerLoss : .kill)
    note("\(node.id)", "dies: \(crashKind)")
    // In-flight jobs run until the disk crashes. Their results are discarded.
    if let job = process.spareSegmentJob, diskRandom.chance(1, in: 2) {
      // Preparing a spare log segment takes about six disk operations. Crash the disk within the
      // next eight, so that the crash usually interrupts the preparation.
      node.disk.crash(after: Int(diskRandom.below(8)))
      try? job.carryOut(on: node.disk)
    }
    if !node.disk.isDown { node.disk.crash(after: Int(diskRandom.below(24))) }
    if diskRandom.chance(1, in: 2) { crashSnapshots(process) }
    finishStorage(node, process)
    crashSnapshots(process)
    node.disk.crash()
    node.lostPower = node.lostPower || crashKind == .power
    removeProcess(node, crashKind)
  }

  // Completes the storage writes that were in progress when the process exited. They may become
  // durable although the replica is never notified.
  private func finishStorage(_ node: SimulatedNode, _ process: NodeProcess) {
    if process.storage.isBusy {
      _ = process.storage.complete()
      node.synced = process.storage.synced
      node.hardState = process.storage.hardState ?? node.hardState
    }
    node.recordInterruptedOverwrite(by: process.storage)
  }

  private func crashSnapshots(_ process: NodeProcess) {
    for queue in SimulatedSnapshotWorker.JobQueue.allCases where process.snapshots.isBusy(queue) {
      _ = process.snapshots.complete(queue)
    }
  }

  /// Cleans up after a process exits: releases its addresses and closes its connections.
  /// - Parameter crashKind: nil after a graceful shutdown.
  func removeProcess(_ node: SimulatedNode, _ crashKind: CrashKind? = .process) {
    endBackups(on: node, by: crashKind)
    node.lastConfiguration =
      node.process.flatMap(MembershipAtLogIndex.init) ?? node.lastConfiguration
    node.process = nil
    node.unresponsiveSince = node.unresponsiveSince ?? now
    node.runID += 1
    node.pausedUntil = nil
    node.backlog = []
    stopHosting(on: node, by: crashKind)
    for peer in nodes where peer !== node {
      disconnect(node.nodeIndex, peer.nodeIndex, reset: true)
      disconnect(peer.nodeIndex, node.nodeIndex, reset: true)
    }
    disconnectClients(node.nodeIndex)
  }

  /// Completes a graceful shutdown, after the replica has transferred leadership and responded to
  /// all requests.
  func handleCleanStop(_ node: SimulatedNode) {
    note("\(node.id)", "has stopped")
    if let process = node.process {
      finishStorage(node, process)
      rewriteBeforeExit(node, process)
      // Ignore write errors: without the clean-shutdown record, the next start simply recovers as
      // after a crash.
      process.storage.recordSyncedEnd()
      try? process.replica.cleanShutdown?.write(to: node.disk)
      if let (snapshot, view) = process.replica.shutdownSnapshot {
        writeFinalSnapshot(snapshot, view, on: node)
      }
    }
    node.disk.crash()
    removeProcess(node, nil)
    // Once fault injection has ended, schedule another start of the node. The start that the fault
    // scheduled has no effect if it came while the process was suspended and had not yet exited.
    if !isSafetyPhase, !node.isPermanentlyDown {
      schedule(.start(node.nodeIndex), in: settings.minElectionTimeout)
    }
  }

  // Writes a snapshot at shutdown. Errors are only traced, because recovery can replay the log
  // instead.
  private func writeFinalSnapshot(
    _ snapshot: SnapshotDescriptor, _ view: StoreView, on node: SimulatedNode
  ) {
    do throws(LogError) {
      var writer = try SnapshotWriter(node.disk, snapshot)
      for chunk in SnapshotEncoder(view) { try writer.append(chunk[...]) }
      _ = try writer.finish()
      note("\(node.id)", "leaves a snapshot at \(snapshot.position)")
    } catch {
      note("\(node.id)", "leaves no snapshot: \(error)")
    }
  }

  func resume(_ node: SimulatedNode) {
    guard let until = node.pausedUntil, until <= now else { return }
    note("\(node.id)", "thaws")
    node.unresponsiveSince = nil
    node.pausedUntil = nil
    let missed = node.backlog
    node.backlog = []
    node.process?.timerAt = .distantFuture
    node.host?.thawNode()
    eventQueue.add(deferred: missed, at: now) { $0.process == node.nodeIndex }
    enqueue(.timePassed, to: node)
  }
}
