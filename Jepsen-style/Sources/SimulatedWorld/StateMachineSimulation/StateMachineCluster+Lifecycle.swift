internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// Node startup, crashes and fault injection.
extension StateMachineCluster {
  func start(_ node: StateMachineNode<Machine>) throws(SimulationViolation) {
    if node.lostPower {
      node.disk.restart(afterPowerLoss: &diskRandom)
      node.lostPower = false
    } else {
      node.disk.restart()
    }
    node.runID += 1
    node.pausedUntil = nil
    node.backlog = []
    let openResult: LogOpenResult<SimulatedDisk>
    do throws(LogError) {
      openResult = try WriteAheadLog.open(
        node.disk, logOptions,
        renewal: DiskIncarnation(UInt64(node.runID) << 32 | node.id.number))
    } catch {
      guard case .diskFull = error else {
        throw SimulationViolation("\(node.id) cannot recover from a crash: \(error)")
      }
      schedule(.start(node.nodeIndex), in: .milliseconds(500))
      return
    }
    guard case .opened(let log, let recovery) = openResult else {
      throw SimulationViolation("\(node.id): a formatted disk is empty after a crash")
    }
    var machine = Machine()
    let snapshot = recovery.snapshot?.descriptor
    if let snapshot {
      guard let restored = restore(snapshot.position, on: node.disk) else {
        throw SimulationViolation("\(node.id): the snapshot \(snapshot.position) cannot be read")
      }
      try compare(restored, snapshot, node)
      machine = restored
    }
    let core = RaftNode(
      id: node.id, settings: settings, recovered: RecoveredRaftState(recovery),
      seed: diskRandom.next(),
      at: node.clock.local(now))
    let process = StateMachineProcess(
      core, machine, applied: snapshot?.position.index ?? .zero,
      SimulatedStorageWorker(log, hardState: recovery.ballot, durable: DurableLogTracker(recovery)))
    process.checksum = snapshot.map { StateChecksum(index: $0.position.index, hash: $0.stateHash) }
    node.process = process
    note("\(node.id)", "starts: log \(log.last), state \(process.applied)")
    for peer in nodes where peer !== node {
      schedule(.connect(node.nodeIndex, peer.nodeIndex), in: network.delay())
      schedule(.connect(peer.nodeIndex, node.nodeIndex), in: network.delay())
    }
    if let mark = process.checksum { enqueue(.applied(process.applied, mark: mark), to: node) }
    enqueue(.timePassed, to: node)
  }

  func connect(_ from: Int, _ to: Int) {
    guard nodes[from].process != nil, nodes[to].process != nil, !network[from, to].isUp else {
      return
    }
    network[from, to].isUp = true
  }

  private func crash(_ node: StateMachineNode<Machine>, _ crashKind: CrashKind) {
    node.lostPower = node.lostPower || crashKind == .power
    guard let process = node.process else { return }
    crashes += 1
    note("\(node.id)", "dies: \(crashKind)")
    // In-flight storage work runs until the disk crashes. Its results are discarded.
    node.disk.crash(after: Int(diskRandom.below(24)))
    if process.isWorking, let work = process.work.first { execute(work, node, process) }
    if process.storage.isBusy { _ = process.storage.complete() }
    node.disk.crash()
    removeProcess(node)
  }

  func removeProcess(_ node: StateMachineNode<Machine>) {
    node.process = nil
    node.runID += 1
    node.pausedUntil = nil
    node.backlog = []
    for peer in nodes where peer !== node { disconnect(node.nodeIndex, peer.nodeIndex) }
  }

  /// Breaks the connections in both directions. Both nodes are notified and reconnect.
  private func disconnect(_ a: Int, _ b: Int) {
    for (from, to) in [(a, b), (b, a)] where network[from, to].isUp {
      _ = network.disconnect(from: from, to: to)
      enqueue(.peerReset(nodes[to].id), to: nodes[from])
      schedule(.connect(from, to), in: .milliseconds(50))
    }
  }

  func resume(_ node: StateMachineNode<Machine>) {
    guard let until = node.pausedUntil, until <= now else { return }
    node.pausedUntil = nil
    let missed = node.backlog
    node.backlog = []
    node.process?.timerAt = .distantFuture
    eventQueue.add(deferred: missed, at: now) { $0.process == node.nodeIndex }
    enqueue(.timePassed, to: node)
  }

  // MARK: Faults

  func injectNext() {
    guard isSafetyPhase else { return }
    for fault in faults.next(leader: leader?.id)?.1 ?? [] where !isUnsupported(fault) {
      note("!!", "\(fault)")
      inject(fault)
    }
    if let pause = faults.pause() { schedule(.fault, in: pause) }
  }

  /// Whether this simulation skips the fault. Faults such as disk corruption and membership changes
  /// do not exercise the state machine under test, and `faultlab run` covers them.
  private func isUnsupported(_ fault: Fault) -> Bool {
    switch fault {
    case .decay, .lie, .churn, .freezeInTransfer, .putBack, .shortMemory: true
    case .crash, .pause, .restart, .cut, .heal, .clog, .reset, .failWrite, .failSync, .stallDisk,
      .fillDisk, .jumpWallClock, .transfer, .snapshot:
      false
    }
  }

  private func inject(_ fault: Fault) {
    switch fault {
    case .crash(let id, let crashKind, let span):
      crash(node(id), crashKind)
      schedule(.start(node(id).nodeIndex), in: span)
    case .restart(let id, let span):
      // This simulation has no graceful shutdown, so a restart is a crash.
      crash(node(id), .process)
      schedule(.start(node(id).nodeIndex), in: span)
    case .pause(let id, let span):
      guard node(id).process != nil, node(id).pausedUntil == nil else { return }
      node(id).pausedUntil = now + span
      schedule(.resume(node(id).nodeIndex), in: span)
    case .cut(let paths):
      for path in paths {
        network[node(path.from).nodeIndex, node(path.to).nodeIndex].isPartitioned = true
      }
    case .heal: network.healPartitions()
    case .clog(let path, let span):
      network[node(path.from).nodeIndex, node(path.to).nodeIndex].stalledUntil = now + span
    case .reset(let a, let b): disconnect(node(a).nodeIndex, node(b).nodeIndex)
    case .stallDisk(let id, let span): node(id).stalledUntil = now + span
    case .fillDisk(let id, let span):
      node(id).disk.capacity = node(id).disk.used
      schedule(.diskSpaceRestored(node(id).nodeIndex), in: span)
    case .failWrite(let id): node(id).disk.failsNextWrite = true
    case .failSync(let id): node(id).disk.failsNextSync = true
    case .jumpWallClock(let id, let milliseconds): node(id).clock.wallOffset += milliseconds
    case .transfer(let id): enqueue(.transfer(to: nil), to: node(id))
    case .snapshot(let id):
      if let process = node(id).process { proposeMark(node(id), process) }
    case .decay, .lie, .churn, .freezeInTransfer, .putBack, .shortMemory: break
    }
  }

  private func node(_ id: NodeID) -> StateMachineNode<Machine> { nodes[Int(id.number) - 1] }
}
