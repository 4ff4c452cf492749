internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// Storage and snapshot jobs start when the disk is idle and finish after a random delay.
extension StateMachineCluster {
  func beginStorage(_ node: StateMachineNode<Machine>, _ process: StateMachineProcess<Machine>) {
    guard process.storage.begin() else { return }
    eventQueue.add(.storageDone(node.nodeIndex, runID: node.runID), at: diskTime(node))
  }

  func storageDone(_ node: StateMachineNode<Machine>) throws(SimulationViolation) {
    guard let process = node.process else { return }
    for response in process.storage.complete() { handleStorageResult(response, node, process) }
    if let error = process.storage.error {
      // The log has failed permanently, so the process exits and restarts.
      note("\(node.id)", "ends: \(error)")
      node.disk.crash()
      removeProcess(node)
      schedule(.start(node.nodeIndex), in: .milliseconds(200))
      return
    }
    if let job = process.storage.nextSpareSegmentJob() {
      eventQueue.add(.spareSegmentDone(node.nodeIndex, runID: node.runID, job), at: diskTime(node))
    }
    if process.storage.isFull {
      _ = process.storage.begin()
      schedule(.storageDone(node.nodeIndex, runID: node.runID), in: .milliseconds(50))
    } else {
      beginStorage(node, process)
    }
  }

  func spareSegmentDone(_ node: StateMachineNode<Machine>, _ job: SpareSegmentJob) {
    guard let process = node.process else { return }
    let isDone = (try? job.carryOut(on: node.disk)) != nil
    process.storage.submit(.spareJobFinished(job, isDone: isDone))
    beginStorage(node, process)
  }

  // Translates a storage result into inputs for the Raft core.
  private func handleStorageResult(
    _ response: ReplicaInput, _ node: StateMachineNode<Machine>,
    _ process: StateMachineProcess<Machine>
  ) {
    if case .hardStateSaved(let hardState) = response {
      process.hardStatesInFlight -= 1
      enqueue(.ballotDurable(hardState), to: node)
      guard process.hardStatesInFlight == 0 else { return }
      for envelope in process.heldMessages { send(envelope, from: node) }
      process.heldMessages = []
    } else if case .logSynced(let completion) = response {
      enqueue(.logDurable(completion), to: node)
    } else if case .snapshotWritten(let snapshot, _) = response {
      process.isWriting = false
      snapshots += 1
      note("\(node.id)", "has written the snapshot \(snapshot.position)")
      enqueue(.snapshotTaken(snapshot), to: node)
    } else if case .timePassed = response, !process.adopting.isEmpty {
      loadReceivedSnapshot(process.adopting.removeFirst(), node, process)
    }
  }

  private func diskTime(_ node: StateMachineNode<Machine>) -> Instant {
    let mean = parameters.syncMean.nanoseconds
    return max(now, node.stalledUntil) + .nanoseconds(mean / 2 + diskRandom.below(mean + 1))
  }

  // MARK: Snapshots

  func proposeMark(_ node: StateMachineNode<Machine>, _ process: StateMachineProcess<Machine>) {
    guard !process.isMarkProposed, !process.isWriting else { return }
    process.isMarkProposed = true
    enqueue(
      .propose(
        [Proposal(ticket: Self.markRequestID, payload: .snapshotMark)], node.clock.wall(now)),
      to: node)
  }

  /// Takes a snapshot after applying a `snapshotMark` log entry, so that every node snapshots at
  /// the same index.
  func takeSnapshot(at entry: Entry, _ process: StateMachineProcess<Machine>) {
    process.entriesSinceMark = 0
    process.isMarkProposed = false
    process.checksum = StateChecksum(index: entry.index, hash: process.machine.stateHash)
    writeSnapshot(at: entry, process)
  }

  /// Queues a snapshot of the current state, unless one is already being written.
  /// - Parameter entry: The last applied entry.
  func writeSnapshot(at entry: Entry, _ process: StateMachineProcess<Machine>) {
    guard !process.isWriting, let membership = process.core.configurations.at(entry.index)
    else { return }
    process.isWriting = true
    let snapshot = SnapshotDescriptor(
      position: entry.position, logTime: entry.logTime, membership: membership, cluster: cluster,
      stateHash: process.machine.stateHash)
    process.work.append(.write(snapshot, Array(process.machine.snapshot())))
  }

  func beginSnapshot(_ node: StateMachineNode<Machine>, _ process: StateMachineProcess<Machine>) {
    guard !process.isWorking, !process.work.isEmpty else { return }
    process.isWorking = true
    eventQueue.add(.snapshotDone(node.nodeIndex, runID: node.runID), at: diskTime(node))
  }

  func snapshotDone(_ node: StateMachineNode<Machine>) {
    guard let process = node.process else { return }
    process.isWorking = false
    execute(process.work.removeFirst(), node, process)
    beginStorage(node, process)
    beginSnapshot(node, process)
  }

  // Performs a snapshot or log read job. On a disk error the job is abandoned: the node takes
  // another snapshot later, or the leader resends its own.
  func execute(
    _ work: StateMachineProcess<Machine>.SnapshotWork, _ node: StateMachineNode<Machine>,
    _ process: StateMachineProcess<Machine>
  ) {
    do throws(LogError) {
      switch work {
      case .write(let snapshot, let bytes):
        process.isWriting = false
        var writer = try SnapshotWriter(node.disk, snapshot)
        try writer.append(bytes[...])
        let file = try writer.finish()
        process.isWriting = true
        process.storage.submit(
          .adopt(file, then: .snapshotWritten(snapshot, bytes: UInt64(file.size))))
      case .store(let chunk): try store(chunk, node, process)
      case .readBack(let readRequest):
        var reader = LogReader(node.disk)
        enqueue(.readBack(readRequest, reader.entries(at: readRequest.positions)), to: node)
      case .send(let wanted):
        let reader = try SnapshotReader(node.disk, snapshot: wanted.snapshot.position)
        let offset = min(Int(clamping: wanted.offset), reader.size)
        let bytes = try reader.fileBytes(parameters.chunkBytes, at: offset)
        guard process.core.isLeader else { return }
        let chunk = SnapshotChunk(
          snapshot: wanted.snapshot, offset: UInt64(offset), size: UInt64(reader.size),
          bytes: bytes[...])
        send(
          Envelope(
            from: node.id, to: wanted.to, term: process.core.term, message: .snapshotChunk(chunk)),
          from: node)
      }
    } catch {
      note("\(node.id)", "gives up a snapshot: \(error)")
      if case .store = work { process.incoming = nil }
    }
  }

  private func store(
    _ chunk: SnapshotChunk, _ node: StateMachineNode<Machine>,
    _ process: StateMachineProcess<Machine>
  ) throws(LogError) {
    let size = Int(clamping: chunk.size)
    if process.incoming?.descriptor != chunk.snapshot || process.incoming?.size != size {
      process.incoming = try SnapshotReceiver(node.disk, chunk.snapshot, size: size)
    }
    guard var receiver = process.incoming else { return }
    process.incoming = nil
    try receiver.append(offset: Int(clamping: chunk.offset), chunk.bytes)
    enqueue(
      .chunkStored(chunk.snapshot.position, received: UInt64(receiver.received)), to: node)
    guard receiver.received == receiver.size else {
      process.incoming = receiver
      return
    }
    let file = try receiver.finish()
    process.adopting.append(file.descriptor)
    process.storage.submit(.adopt(file, then: .timePassed))
  }

  /// Restores a state machine from a received snapshot, and keeps it aside until the Raft core
  /// installs the snapshot.
  private func loadReceivedSnapshot(
    _ snapshot: SnapshotDescriptor, _ node: StateMachineNode<Machine>,
    _ process: StateMachineProcess<Machine>
  ) {
    guard let machine = restore(snapshot.position, on: node.disk) else { return }
    if let loaded = process.loaded, loaded.snapshot.position.index > snapshot.position.index {
      return
    }
    process.loaded = (snapshot, machine)
    enqueue(.snapshotReceived(snapshot), to: node)
  }

  func install(
    _ snapshot: SnapshotDescriptor, _ node: StateMachineNode<Machine>,
    _ process: StateMachineProcess<Machine>
  ) throws(SimulationViolation) {
    guard let loaded = process.loaded, loaded.snapshot == snapshot else {
      throw SimulationViolation(
        "\(node.id): \(snapshot.position) is to be installed but not loaded")
    }
    installs += 1
    note("\(node.id)", "installs the snapshot \(snapshot.position)")
    try compare(loaded.machine, snapshot, node)
    process.machine = loaded.machine
    process.applied = snapshot.position.index
    process.checksum = StateChecksum(index: snapshot.position.index, hash: snapshot.stateHash)
    process.isMarkProposed = false
    process.entriesSinceMark = 0
    let lost = process.pending.removeAll { index, _ in index <= process.applied }
    for (_, pending) in lost { complete(pending.operation, .unknown, at: nil) }
  }

  /// Checks that a restored state machine has the hash recorded in its snapshot.
  func compare(
    _ machine: Machine, _ snapshot: SnapshotDescriptor, _ node: StateMachineNode<Machine>
  ) throws(SimulationViolation) {
    guard machine.stateHash == snapshot.stateHash else {
      throw SimulationViolation(
        "states differ: \(node.id) restores \(snapshot.position) to another state than was cut")
    }
  }

  func restore(_ position: LogPosition, on disk: SimulatedDisk) -> Machine? {
    guard var reader = try? SnapshotReader(disk, snapshot: position) else { return nil }
    var bytes: [UInt8] = []
    do throws(LogError) {
      while let chunk = try reader.next() { bytes += chunk }
    } catch {
      return nil
    }
    return Machine(restoring: bytes[...])
  }
}
