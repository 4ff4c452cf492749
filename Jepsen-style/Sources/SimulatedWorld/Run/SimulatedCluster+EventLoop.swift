internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts

// One event-loop iteration passes all pending inputs to the replica and applies the effects in the
// same order as production.
extension SimulatedCluster {
  func enqueue(_ input: ReplicaInput, to node: SimulatedNode) {
    guard let process = node.process else { return }
    if process.inputs.isEmpty { ready.append(node.nodeIndex) }
    process.inputs.append(input)
  }

  func runReadyNodes() throws(SimulationViolation) {
    while !ready.isEmpty {
      let nodeIndexes = ready
      ready.removeAll(keepingCapacity: true)
      for nodeIndex in nodeIndexes { try runIteration(nodes[nodeIndex]) }
    }
  }

  func runIteration(_ node: SimulatedNode) throws(SimulationViolation) {
    guard let process = node.process, !process.inputs.isEmpty, !process.hasStopped,
      node.host?.isStarting != true
    else { return }
    let inputs = process.inputs
    process.inputs.removeAll(keepingCapacity: true)
    statistics.turns += 1
    let old = process.view
    let effects = try step(&process.replica, node, inputs, process)
    process.truncationChecker.record(inputs, old)
    try process.truncationChecker.check(
      old, process.view, effects, of: node.id, isCommitted: { oracle.isCommitted($0) },
      membership: { process.replica.state.core.configurations.at($0) })
    recordContacts(inputs, at: node, process.view)
    try checkQuorumContact(node, process.view)
    try checkLeaseReads(node, old, process.view)
    try checkLeases(node, old, process.view)
    process.memoryChecker.record(inputs)
    try checkMemory(node, effects.storage)
    if transcript.isTracing { traceIteration(node, old, process.view) }
    try applyEffects(effects, node, process)
    armTimer(node)
  }

  private func step(
    _ replica: inout Replica, _ node: SimulatedNode, _ inputs: [ReplicaInput],
    _ process: NodeProcess
  ) throws(SimulationViolation) -> ReplicaEffects {
    // Check the Raft state transition only every 64th iteration, because keeping the previous state
    // forces a copy of the log.
    let before = statistics.turns % 64 == 0 ? replica.state.core : nil
    process.outcomeChecker.record(
      inputs, at: node.clock.local(now), &oracle.ledger)
    let effects = replica.step(
      inputs, at: node.clock.local(now), wallClock: node.clock.wall(now))
    let old = process.view
    process.view = ObservedNodeState(&replica, nextDeadline: effects.nextDeadline)
    if let before {
      do throws(InvariantViolation) {
        try replica.state.core.checkTransition(from: before)
        try replica.state.core.checkInvariants()
      } catch {
        throw SimulationViolation(error.description)
      }
    }
    try check(&replica, old, process.view, effects)
    try process.outcomeChecker.check(
      effects, at: node.clock.local(now), &oracle.ledger, &statistics)
    return effects
  }

  // The replica is `inout` only to avoid a copy.
  private static func stamp(of replica: inout Replica) -> ReplyHeader { replica.replyHeader }

  private func applyEffects(
    _ effects: ReplicaEffects, _ node: SimulatedNode, _ process: NodeProcess
  ) throws(SimulationViolation) {
    let isAdmitted = process.releaseQueue.admit(effects) { perform($0, by: node) }
    if isAdmitted { transmit(effects, node, process) }
    for action in effects.services { note("\(node.id)", "\(action.address): \(action.action)") }
    node.host?.perform(
      effects.services, table: effects.serviceTable, updates: effects.balancerUpdates)
    try checkAddress(node, process.view)
    for outbound in effects.frames {
      if let exemption = try node.checkDurability(of: outbound.frame) { exempt(exemption) }
      try checkVoteTiming(node, outbound.frame)
      try checkForwardedCallID(node, outbound.frame)
    }
    try checkNoRewind(node, process, effects)
    let services = process.services
    services.port.update(
      Self.stamp(of: &process.replica), leader: process.view.leader,
      isReplayingLog: process.view.isRewound)
    if let permissions = effects.permissions { services.updatePermissions(permissions) }
    for response in effects.responses {
      try oracle.checkTransfer(response.reply)
      if OperatorMembershipRequest.isOperatorTag(response.tag) {
        handleOperatorResponse(response)
      } else {
        services.port.receive(response)
      }
    }
    for watchEvent in effects.notifications { services.port.receive(watchEvent) }
    backUp(effects, of: node)
    if effects.probesDisk { probeDisk(of: node) }
    if effects.recordsSyncedEnd { writeSyncedEnd(node, process) }
    for scan in effects.scans {
      // Models a background thread that reads an immutable view and finishes after a delay.
      let span = diskRandom.span(from: .zero, to: .milliseconds(20))
      let response = scan.run(at: node.clock.local(now + span))
      schedule(.scanDone(node.nodeIndex, runID: node.runID, response), in: span)
    }
    for event in effects.events {
      note("\(node.id)", "\(event)")
      if case .installedSnapshot = event { reach(.snapshotInstalled) }
      if case .wroteSnapshot = event { reach(.snapshotWritten) }
      if case .discarded(let entries) = event, entries.reason == .torn {
        reach(.tornWriteDiscarded)
      }
      if case .changedLevel(let level) = event { try checkLevel(level, at: node) }
      if case .rejectedSnapshot(let position, let reason) = event {
        throw SimulationViolation("\(node.id) refuses the snapshot \(position): \(reason)")
      }
    }
    if case .diverged(let index)? = effects.error {
      throw SimulationViolation("no quorum shares a state at \(index)")
    }
    if case .forked(let index)? = effects.error {
      throw SimulationViolation("the leader contradicts what \(node.id) has committed at \(index)")
    }
    if case .diskRolledBack(let copy)? = effects.error {
      return try resetRolledBackDisk(node, copy)
    }
    if effects.drainsClients { drainClients(of: node) }
    process.hasStopped = effects.stopped
    if effects.stopped, isAdmitted { handleCleanStop(node) }
  }

  /// Performs the effects that peers can observe, which wait for a release of the VIP.
  private func transmit(_ effects: ReplicaEffects, _ node: SimulatedNode, _ process: NodeProcess) {
    crashAtRaise(node, effects.storage)
    for job in effects.storage { process.storage.submit(.job(job)) }
    if !effects.storage.isEmpty { beginStorage(node) }
    if let peers = effects.peers { setPeers(peers, of: node, process) }
    for outbound in effects.frames { send(outbound, from: node) }
    for job in effects.snapshots {
      if let queue = process.snapshots.submit(job) { beginSnapshot(node, queue) }
    }
  }

  func resumeEffects(of node: SimulatedNode) {
    guard let process = node.process else { return }
    ready.append(node.nodeIndex)
    for effects in process.releaseQueue.released()
    where process.releaseQueue.admit(effects, perform: { perform($0, by: node) }) {
      transmit(effects, node, process)
      if effects.stopped { handleCleanStop(node) }
    }
  }

  /// Fires a node's timer. Throws if it fires 1,000 times at the same instant, which would be a
  /// busy loop in production.
  func timer(_ node: SimulatedNode, _ runID: Int) throws(SimulationViolation) {
    guard node.runID == runID, let process = node.process, process.timerAt == now else { return }
    process.timerAt = .distantFuture
    process.wakeupCount = process.lastWakeup == now ? process.wakeupCount + 1 : 0
    process.lastWakeup = now
    guard process.wakeupCount < 1000 else {
      throw SimulationViolation("\(node.id) wakes up at one instant for ever")
    }
    if node.clock.local(now) >= process.view.nextDeadline {
      enqueue(.timePassed, to: node)
    } else {
      armTimer(node)
    }
  }

  // Schedules the node's timer for its next deadline. As in production, an armed timer is only ever
  // moved earlier.
  func armTimer(_ node: SimulatedNode) {
    guard let process = node.process else { return }
    let next = process.view.nextDeadline
    guard next < .distantFuture else { return }
    let due = eventQueue.rounded(max(node.clock.simulationTime(next), now))
    guard due < process.timerAt else { return }
    process.timerAt = due
    eventQueue.add(.timer(node.nodeIndex, runID: node.runID), at: due)
  }

  private func traceIteration(
    _ node: SimulatedNode, _ old: ObservedNodeState, _ view: ObservedNodeState
  ) {
    if view.term != old.term || view.isLeader != old.isLeader {
      let role = view.isLeader ? "leads" : "is in"
      note("\(node.id)", "\(role) \(view.term), log \(view.last), commit \(view.commit)")
    } else if view.commit != old.commit {
      note("\(node.id)", "commit \(view.commit), applied \(view.applied)")
    }
  }
}
