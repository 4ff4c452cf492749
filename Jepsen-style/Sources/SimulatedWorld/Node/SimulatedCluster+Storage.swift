internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// Storage and snapshot jobs start when their worker is idle and finish after a random delay.
extension SimulatedCluster {
  func beginStorage(_ node: SimulatedNode) {
    guard node.process?.storage.begin() == true else { return }
    node.batchStart = now
    finishSync(of: node, at: diskTime(node))
  }

  func probeDisk(of node: SimulatedNode) {
    eventQueue.add(
      .diskProbeDone(node.nodeIndex, runID: node.runID, began: now), at: diskTime(node))
  }

  private func finishSync(of node: SimulatedNode, at end: Instant) {
    node.syncEnd = end
    eventQueue.add(.storageDone(node.nodeIndex, runID: node.runID), at: end)
    if end > now + settings.minElectionTimeout / 2 {
      note("\(node.id)", "sync stalls for \(end.since(now).milliseconds) ms")
    }
  }

  /// Ends a lasting fault of the node's disk.
  func repairDisk(of node: SimulatedNode) {
    node.syncDelay = .zero
    degradedSyncEnd = max(degradedSyncEnd, node.syncEnd)
    for event in node.hungDiskEvents.take() ?? [] { eventQueue.add(event, at: now) }
  }

  /// Performs the node's batch, and returns its results unless they must wait. A batch with a hard
  /// state takes a disk operation's time for each sync that the log really makes.
  private func performBatch(_ node: SimulatedNode, _ storage: SimulatedStorageWorker)
    -> [ReplicaInput]?
  {
    if let results = storage.delayedResults.take() { return results }
    let (wasFull, hasHardState, syncs) = (
      storage.isFull, storage.isSavingHardState, node.disk.syncs
    )
    let results = storage.complete()
    node.synced = storage.synced
    node.hardState = storage.hardState ?? node.hardState
    if storage.isFull, !wasFull { statistics.faults.add(.fullDisk) }
    guard hasHardState, storage.error == nil, node.disk.syncs > syncs + 1 else { return results }
    let start = max(now, node.stalledUntil)
    var end = start
    for _ in syncs + 1..<node.disk.syncs { end = end + diskTime(node).since(start) }
    let duration = end.since(node.batchStart)
    if node.batchStart <= max(safetyEnded, degradationEnded), duration > settings.maxElectionTimeout
    {
      stalledVoteWaitEnd = max(stalledVoteWaitEnd, end + min(duration, .seconds(4)))
    }
    storage.delayedResults = results
    finishSync(of: node, at: end)
    return nil
  }

  private func diskTime(_ node: SimulatedNode) -> Instant {
    let mean = parameters.syncMean.nanoseconds
    var span = mean / 2 + diskRandom.below(mean + 1)
    if diskRandom.chance(1, in: 200) { span *= 20 }
    return max(now, node.stalledUntil) + .nanoseconds(span) + node.syncDelay
  }

  /// Injects the node's pending crash, if any, and returns whether it did.
  private func crashIfPending(_ node: SimulatedNode) -> Bool {
    guard let crashKind = node.pendingCrash, !node.awaitsRewrite else { return false }
    crash(node, crashKind)
    schedule(.start(node.nodeIndex), in: diskRandom.span(from: .zero, to: .seconds(2)))
    return true
  }

  func storageDone(_ node: SimulatedNode) throws(SimulationViolation) {
    if crashIfPending(node) { return }
    guard let process = node.process, let results = performBatch(node, process.storage) else {
      return
    }
    try checkRewrite(results, of: node)
    for result in results { enqueue(result, to: node) }
    for case .logSynced(let completion) in results {
      (process.idleProbes, process.acknowledgedEnd) = (0, completion.position)
    }
    if let error = process.storage.error {
      // As in production, a fatal log error ends the process once the event loop has handled the
      // earlier inputs.
      try runIteration(node)
      note("\(node.id)", "ends: \(error)")
      node.disk.crash()
      node.recordInterruptedOverwrite(by: process.storage)
      removeProcess(node)
      schedule(.start(node.nodeIndex), in: .milliseconds(200))
      return
    }
    if let job = process.storage.nextSpareSegmentJob() {
      process.spareSegmentJob = job
      eventQueue.add(.spareSegmentDone(node.nodeIndex, runID: node.runID, job), at: diskTime(node))
    }
    if process.storage.isFull {
      _ = process.storage.begin()
      schedule(.storageDone(node.nodeIndex, runID: node.runID), in: .milliseconds(50))
    } else {
      beginStorage(node)
    }
  }

  func spareSegmentDone(_ node: SimulatedNode, _ job: SpareSegmentJob) {
    if crashIfPending(node) { return }
    let isDone = (try? job.carryOut(on: node.disk)) != nil
    node.process?.spareSegmentJob = nil
    node.process?.storage.submit(.spareJobFinished(job, isDone: isDone))
    beginStorage(node)
  }

  func beginSnapshot(_ node: SimulatedNode, _ queue: SimulatedSnapshotWorker.JobQueue) {
    let startTime = max(now, node.stalledUntil)
    let factor = isSafetyPhase ? parameters.snapshotFactors[node.nodeIndex] : 1
    let span = min(diskTime(node).since(startTime) * factor, .seconds(2))
    eventQueue.add(.snapshotDone(node.nodeIndex, runID: node.runID, queue), at: startTime + span)
  }

  func snapshotDone(_ node: SimulatedNode, _ queue: SimulatedSnapshotWorker.JobQueue)
    throws(SimulationViolation)
  {
    guard let process = node.process, process.snapshots.isBusy(queue) else { return }
    let (outcome, next) = process.snapshots.complete(queue)
    for input in outcome.inputs {
      if case .logRead(let readRequest, let entries) = input {
        try check(readRequest, entries, of: node)
      }
      enqueue(input, to: node)
    }
    if outcome.isDiskFull {
      process.storage.submit(.freeSpace)
      beginStorage(node)
    }
    if let (file, input) = outcome.adopted {
      process.storage.submit(.adopt(file, then: input))
      beginStorage(node)
    }
    if let next { beginSnapshot(node, next) }
  }

  /// Checks that a log read returns only the requested entries, and no superseded ones that remain
  /// in the files.
  private func check(
    _ readRequest: LogReadRequest, _ entries: [Entry], of node: SimulatedNode
  ) throws(SimulationViolation) {
    var wanted = readRequest.positions[...]
    for entry in entries {
      wanted = wanted.drop { $0.index < entry.index }
      guard wanted.first == entry.position else {
        throw SimulationViolation("\(node.id) reads \(entry.position) back, which nobody asked for")
      }
    }
    count(readRequest, entries)
  }

  private func count(_ readRequest: LogReadRequest, _ entries: [Entry]) {
    if entries.isEmpty { reach(.emptyLogRead) }
    switch readRequest.purpose {
    case .replication: reach(.entryReadForFollower, times: entries.count)
    case .repair: reach(.entryReadForRepair, times: entries.count)
    case .application: reach(.entryReadToApply, times: entries.count)
    }
  }
}
