internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import Histories
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// A disaster ends an era: all data disks are rolled back, or the quorum is lost for good.
extension SimulatedCluster {
  /// Appends and runs the eras after the last of `eras`. A second disaster strikes under load and
  /// faults. The last era ends with the liveness phase.
  static func runLaterEras(_ eras: inout [SimulatedCluster]) throws(SimulationViolation) {
    while let former = eras.last, let world = try former.sufferDisaster() {
      eras.append(world)
      try former.returnFormerNodes(beside: world)
      try world.runSafetyPhase()
      if world.era.disastersLeft > 0 {
        try world.checkHistories()
      } else {
        try world.runLivenessPhase()
        try world.runBackupPhase()
        world.reach(.servedAfterDisaster)
      }
      world.checkRollbackWasHandled()
    }
  }

  /// Runs the first part of the safety phase, then takes an image of all machines and saves a
  /// snapshot. Neither is an event, so the era runs as it would without them.
  func takeCopies(before end: Instant) throws(SimulationViolation) {
    guard era.disastersLeft > 0 else { return }
    try run(until: now + era.random.span(from: .zero, to: end.since(now)))
    era.image = image()
    let sound = nodes.compactMap(\.process).filter { $0.view.isStateValid }
    guard let store = sound.max(by: { $0.view.applied < $1.view.applied })?.replica.state.store,
      let membership = oracle.membership(at: store.appliedIndex), store.appliedIndex > .zero
    else { return }
    let descriptor = SnapshotDescriptor(
      position: oracle.committedPositions[Int(store.appliedIndex.number) - 1],
      logTime: store.appliedTime, membership: membership, cluster: cluster,
      stateHash: store.stateHash)
    era.snapshots.append(SavedState(store: store, descriptor: descriptor, oracle: oracle))
  }

  private func image() -> EraOrigin {
    var image = EraOrigin(
      cluster: cluster, nodes: nodes.map { $0.image() }, oracle: oracle, registers: registers,
      lists: lists, lastIndex: oracle.lastWritten)
    for client in clients {
      let process = HistoryProcess.client(Int64(client.index))
      switch client.operation?.task {
      case .read, .write, .compareAndSet:
        image.registers.complete(process, .unknown, at: now.nanoseconds)
      case .readLists, .append: image.lists.complete(process, .unknown, at: now.nanoseconds)
      case .openSession, .edit, .rangeRead, .coordinate, .lock, nil: break
      }
    }
    return image
  }

  /// Ends this era, and returns the next, whose nodes have just started.
  private func sufferDisaster() throws(SimulationViolation) -> SimulatedCluster? {
    guard era.disastersLeft > 0 else { return nil }
    note("!!", "disaster: all machines lose power")
    for node in nodes {
      crash(node, .power)
      node.isPermanentlyDown = true
    }
    era.numbers.highest.revision = max(
      era.numbers.highest.revision, oracle.responseChecker.store.revision)
    let start = now + Self.formerNodesRun + era.random.span(from: .zero, to: .seconds(20))
    correctClocks()
    let wallClock = LogTime(milliseconds: start.nanoseconds / 1_000_000 + UInt64(era.wallOffset))
    offerBackupsForRestore()
    let isRollback = era.random.chance(1, in: 3)
    let restarted = isRollback ? rollBack() : try startEpoch(at: wallClock)
    guard var origin = restarted else { return nil }
    (origin.time, origin.transcript) = (start, transcript)
    (origin.nextValue, origin.incarnations) = (nextValue, incarnations)
    passBackupVolumes(to: origin, byRollback: isRollback)
    return try beginEra(from: origin, byRollback: isRollback)
  }

  /// The property assumes clocks that are later than any earlier reading, which a jump breaks.
  private func correctClocks() {
    let logged = Int64(era.numbers.highest.time.milliseconds) - Int64(now.nanoseconds / 1_000_000)
    era.wallOffset = nodes.map(\.clock.wallOffset).reduce(max(era.wallOffset, logged), max)
  }

  private func rollBack() -> EraOrigin? {
    note("!!", "all machines are reverted")
    reach(.allDisksRolledBack)
    era.restoredSnapshot = nil
    return era.image
  }

  private func beginEra(from origin: EraOrigin, byRollback: Bool) throws(SimulationViolation)
    -> SimulatedCluster
  {
    var random = era.random.split()
    var next = era
    (next.number, next.disastersLeft, next.image) = (era.number + 1, era.disastersLeft - 1, nil)
    next.random = era.random.split()
    next.numbers.beginEra(after: origin.lastIndex, byRollback: byRollback)
    for node in origin.nodes { node.clock.wallOffset = era.wallOffset + Int64(random.below(1000)) }
    var parameters = parameters
    parameters.safety = min(parameters.safety, .seconds(parameters.services > 0 ? 8 : 4))
    parameters.keepsLeader = false
    let world = try SimulatedCluster(parameters, &random, trace: nil, era: next, from: origin)
    world.reduction = reduction
    // The shrinker numbers the faults of a whole run.
    swap(&world.statistics.faultsDrawn, &statistics.faultsDrawn)
    try world.runReadyNodes()
    return world
  }

  /// Starts the machines of a later era. No connection is open yet.
  func inherit(_ origin: EraOrigin) throws(SimulationViolation) {
    (oracle, registers, lists) = (origin.oracle, origin.registers, origin.lists)
    (nextValue, incarnations) = (origin.nextValue, origin.incarnations)
    for from in nodes.indices {
      for to in nodes.indices { network[from, to].isUp = false }
    }
    for node in nodes { try start(node) }
  }

  /// Counts a rollback whose revisions were issued again, because nothing has reported it.
  private func checkRollbackWasHandled() {
    guard era.numbers.isAfterRollback, !hasRaisedRevision() else { return }
    exempt(.undetectedRollback)
  }

  // MARK: Nodes of the former epoch

  private static var formerNodesRun: TimeSpan { .seconds(5) }

  /// Starts the machines that the next era has left alone on their old disks. They must not connect
  /// to it, and must stop for good if it has replaced one of their voters. Then the operator gives
  /// them their new disks.
  private func returnFormerNodes(beside next: SimulatedCluster) throws(SimulationViolation) {
    let late = next.nodes.filter(\.isPermanentlyDown)
    guard !late.isEmpty else { return }
    let former = late.map { nodes[$0.nodeIndex] }.filter { !hasUnreliableDisk($0) }
    note("!!", "\(former.map(\.id)) come back in \(cluster.epochText)")
    (era.neighbor, next.era.neighbor) = (next, self)
    for node in former {
      (node.isPermanentlyDown, node.hungDiskEvents, node.syncDelay) = (false, nil, .zero)
    }
    try heal(former)
    try run(until: now + .seconds(2))
    let replaced = former.filter { isReplaced($0, by: next) }
    try checkAreSuspended(replaced)
    try next.run(until: next.now + .milliseconds(500))
    for node in next.nodes where node.process?.epochs.supersession != nil {
      throw SimulationViolation("epochs: \(node.id) gives way to a node of the former epoch")
    }
    (era.neighbor, next.era.neighbor) = (nil, nil)
    for node in replaced {
      crash(node, .power)
      try start(node)
    }
    try run(until: now + settings.maxElectionTimeout * 2)
    try checkAreSuspended(replaced)
    if !replaced.isEmpty { next.reach(.formerNodeSuperseded) }
    for node in late {
      node.isPermanentlyDown = false
      try next.start(node)
    }
    try next.runReadyNodes()
  }

  /// Whether a later epoch runs at the address of one of the node's voters. A node whose membership
  /// has changed since its start may not have dialed that voter yet.
  private func isReplaced(_ node: SimulatedNode, by next: SimulatedCluster) -> Bool {
    guard next.cluster.epoch > cluster.epoch, let process = node.process,
      let membership = process.replica.state.core.membership,
      membership == process.firstMembership,
      membership.members[node.id]?.incarnation == node.incarnation
    else { return false }
    return membership.voters.contains { next.node($0).isUp }
  }

  private func checkAreSuspended(_ replaced: [SimulatedNode]) throws(SimulationViolation) {
    for node in replaced {
      guard let process = node.process else { continue }
      if process.replica.state.core.isSuspended, process.view.leader == nil { continue }
      throw SimulationViolation("epochs: a later epoch runs, and so does \(describe(node))")
    }
  }
}
