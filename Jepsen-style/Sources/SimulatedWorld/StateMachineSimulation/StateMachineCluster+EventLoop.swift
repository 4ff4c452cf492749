internal import BinaryCodec
internal import Determinism
internal import Faults
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica

// One event-loop iteration passes all pending inputs to the Raft core and applies the effects in
// order, as `Replica` does.
extension StateMachineCluster {
  func enqueue(_ input: Input, to node: StateMachineNode<Machine>) {
    guard let process = node.process else { return }
    if process.inputs.isEmpty { ready.append(node.nodeIndex) }
    process.inputs.append(input)
  }

  func runReadyNodes() throws(SimulationViolation) {
    while !ready.isEmpty {
      let nodeIndexes = ready
      ready.removeAll(keepingCapacity: true)
      for nodeIndex in nodeIndexes {
        if let process = nodes[nodeIndex].process { try runIteration(nodes[nodeIndex], process) }
      }
    }
  }

  private func runIteration(
    _ node: StateMachineNode<Machine>, _ process: StateMachineProcess<Machine>
  ) throws(SimulationViolation) {
    let inputs = process.inputs
    process.inputs.removeAll(keepingCapacity: true)
    let term = process.core.isLeader ? process.core.term : nil
    let effects = process.core.step(inputs, at: node.clock.local(now))
    do throws(InvariantViolation) {
      try process.core.checkInvariants()
    } catch {
      throw SimulationViolation("\(error)")
    }
    try applyEffects(effects, node, process)
    // Discard any snapshot received from the leader: by now the Raft core has either installed or
    // ignored it.
    process.loaded = nil
    if process.core.isLeader, process.core.term != term { try recordLeader(process.core) }
    armTimer(node, process)
  }

  private func applyEffects(
    _ effects: Effects, _ node: StateMachineNode<Machine>, _ process: StateMachineProcess<Machine>
  ) throws(SimulationViolation) {
    if let hardState = effects.ballot {
      process.hardStatesInFlight += 1
      process.storage.submit(.job(.hardState(hardState)))
    }
    for write in effects.logWrites { process.storage.submit(.job(.log(write))) }
    for envelope in effects.messages { send(envelope, from: node) }
    process.heldMessages += effects.afterBallot
    if let snapshot = effects.install { try install(snapshot, node, process) }
    for appended in effects.appended where appended.ticket > Self.markRequestID {
      process.pending[appended.position.index] = (
        Self.operation(appended.ticket), appended.position.term
      )
    }
    try apply(effects.committed, node, process)
    for refused in effects.rejectedProposals {
      if refused.ticket == Self.markRequestID {
        process.isMarkProposed = false
      } else {
        complete(Self.operation(refused.ticket), .refused, at: nil)
      }
    }
    process.waiting += effects.readsReady
    for refused in effects.rejectedReads {
      complete(Self.operation(refused.ticket), .refused, at: nil)
    }
    serveReads(process)
    for chunk in effects.chunks { process.work.append(.store(chunk)) }
    for send in effects.snapshotSends { process.work.append(.send(send)) }
    for readRequest in effects.logReads { process.work.append(.readBack(readRequest)) }
    if !effects.restored.isEmpty { process.storage.submit(.job(.restore(effects.restored))) }
    if let index = effects.compactThrough { process.storage.submit(.job(.compact(index))) }
    if effects.stateWanted { proposeMark(node, process) }
    if effects.snapshotWanted, process.applied > .zero {
      writeSnapshot(at: committed[process.applied.distance(from: .zero) - 1], process)
    }
    if let index = effects.divergence {
      throw SimulationViolation("no quorum shares a state at \(index)")
    }
    beginStorage(node, process)
    beginSnapshot(node, process)
  }

  // MARK: State machine

  private func apply(
    _ entries: [Entry], _ node: StateMachineNode<Machine>, _ process: StateMachineProcess<Machine>
  ) throws(SimulationViolation) {
    for entry in entries {
      var response: Bytes = []
      if case .command(let command) = entry.payload {
        response = process.machine.apply(command, at: entry.logTime)
        process.entriesSinceMark += 1
      }
      process.applied = entry.index
      try compare(entry, process.machine.stateHash, node)
      if let (operation, term) = process.pending.remove(entry.index) {
        // If another entry took the command's index, the command can never be committed.
        let isSameEntry = term == entry.term
        complete(
          operation, isSameEntry ? .answered(response) : .refused,
          at: isSameEntry ? entry.index.number : nil)
      }
      if case .snapshotMark = entry.payload { takeSnapshot(at: entry, process) }
    }
    guard !entries.isEmpty else { return }
    enqueue(.applied(process.applied, mark: process.checksum), to: node)
    if process.core.isLeader, process.entriesSinceMark >= parameters.markEntries {
      proposeMark(node, process)
    }
  }

  /// Checks state machine safety and determinism: all nodes apply the same entries and reach the
  /// same states.
  private func compare(
    _ entry: Entry, _ hash: UInt64, _ node: StateMachineNode<Machine>
  ) throws(SimulationViolation) {
    let offset = entry.index.distance(from: .zero) - 1
    if offset == committed.count {
      committed.append(entry)
      hashes.append(hash)
      transcript.mix(hash)
      return
    }
    guard offset < committed.count else {
      throw SimulationViolation(
        "\(node.id) applies \(entry.position), nobody \(committed.count + 1)")
    }
    guard committed[offset] == entry else {
      throw SimulationViolation(
        "state-machine safety: \(node.id) applies \(entry.position), others "
          + "\(committed[offset].position)")
    }
    guard hashes[offset] == hash else {
      throw SimulationViolation(
        "states differ: \(node.id) has another state than others at \(entry.index)")
    }
  }

  func serveReads(_ process: StateMachineProcess<Machine>) {
    process.waiting.removeAll { ready in
      guard ready.index <= process.applied else { return false }
      let operation = Self.operation(ready.ticket)
      if case .query(let query) = history[operation].call {
        complete(operation, .answered(process.machine.query(query)), at: process.applied.number)
      }
      return true
    }
  }

  private func recordLeader(_ core: RaftNode) throws(SimulationViolation) {
    note("\(core.id)", "leads \(core.term), log \(core.log.last), commit \(core.commit)")
    if let other = leaders[core.term], other != core.id {
      throw SimulationViolation("election safety: \(other) and \(core.id) lead \(core.term)")
    }
    leaders[core.term] = core.id
  }

  // MARK: Messages and time

  func send(_ envelope: Envelope, from node: StateMachineNode<Machine>) {
    let to = Int(envelope.to.number) - 1
    guard nodes.indices.contains(to) else { return }
    let frame = PeerFrame.raft(envelope)
    guard
      case .arrives(let time, let again) = network.send(
        frame, from: node.nodeIndex, to: to, at: now)
    else { return }
    let packet = Packet(
      from: node.nodeIndex, to: to, generation: network[node.nodeIndex, to].generation, frame: frame
    )
    eventQueue.add(.arrival(packet), at: time)
    if let again { eventQueue.add(.arrival(packet), at: again) }
  }

  func deliver(_ packet: Packet) {
    guard case .raft(let envelope) = packet.frame else { return }
    enqueue(.received(envelope), to: nodes[packet.to])
  }

  func armTimer(_ node: StateMachineNode<Machine>, _ process: StateMachineProcess<Machine>) {
    let next = process.core.nextDeadline
    guard next < .distantFuture else { return }
    let due = max(node.clock.simulationTime(next), now)
    guard due < process.timerAt else { return }
    process.timerAt = due
    eventQueue.add(.timer(node.nodeIndex, runID: node.runID), at: due)
  }

  func timer(_ node: StateMachineNode<Machine>) {
    guard let process = node.process, process.timerAt <= now else { return }
    process.timerAt = .distantFuture
    if node.clock.local(now) >= process.core.nextDeadline {
      enqueue(.timePassed, to: node)
    } else {
      armTimer(node, process)
    }
  }
}
