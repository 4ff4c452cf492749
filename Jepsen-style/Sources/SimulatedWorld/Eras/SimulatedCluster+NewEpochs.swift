internal import BinaryCodec
internal import ClientProtocol
internal import CommandFailures
internal import Determinism
internal import Epochs
internal import Exemptions
internal import Faults
internal import Histories
internal import KeyValueStore
internal import RaftTypes
internal import SimulatedStorage
internal import WriteAheadLog

// The operator's recovery or restore after a lost quorum. The plans and the directories are made by
// production code, and power losses interrupt it.
extension SimulatedCluster {
  private struct PreparedEpoch {
    let epoch: NewEpoch
    /// The state before the epoch began.
    let source: SavedState
    /// The directories of the members that have the state.
    let disks: SortedMap<NodeID, SimulatedDisk>
    /// The members that may get their directories only after the others have started.
    var mayBeLate: [NodeID] = []
  }

  /// Returns nil if the disaster has left nothing to start from.
  func startEpoch(at time: LogTime) throws(SimulationViolation) -> EraOrigin? {
    // The same backup twice is the hardest case, since both restores know the same revisions.
    let repeats = era.restoredSnapshot != nil && era.random.chance(2, in: 3)
    var prepared = !repeats && era.random.chance(1, in: 2) ? try recover(at: time) : nil
    if prepared != nil {
      era.restoredSnapshot = nil
    } else if let source = chooseBackup(repeats: repeats) {
      prepared = try restore(source, at: time)
    }
    guard let prepared else { return nil }
    let descriptor = prepared.epoch.descriptor
    note("!!", "\(descriptor.cluster.epochText) begins at \(descriptor.position)")
    try checkFirstRevision(prepared.epoch.state.revision.number)
    var origin = EraOrigin(
      cluster: descriptor.cluster, nodes: try machines(for: prepared),
      oracle: try oracle(for: prepared), lastIndex: descriptor.position.index)
    origin.recordInitialValues(keys: parameters.keys, at: now)
    return origin
  }

  /// Checks the epoch's state against the reference store's at the same index.
  private func oracle(for prepared: PreparedEpoch) throws(SimulationViolation) -> SafetyOracle {
    let (source, epoch) = (prepared.source, prepared.epoch)
    let position = epoch.descriptor.position
    var oracle = try source.oracle.replayed(through: position, at: now)
    oracle.beginEpoch(epoch.descriptor.membership, revision: epoch.state.revision.number)
    let query = RangeQuery(range: .all)
    let expected = oracle.responseChecker.store.read(query, newest: epoch.state.revision)
    guard (try? epoch.state.view().read(query)) == expected,
      source.store.appliedIndex == position.index,
      source.oracle.stateHash(at: position) ?? source.store.stateHash == source.store.stateHash
    else { throw SimulationViolation("epochs: the new epoch lacks the state of \(position)") }
    return oracle
  }

  /// The machines of the new epoch. Those without its state get empty directories.
  private func machines(for prepared: PreparedEpoch) throws(SimulationViolation) -> [SimulatedNode]
  {
    let descriptor = prepared.epoch.descriptor
    let hasReturns = era.random.chance(2, in: 3)
    var machines: [SimulatedNode] = []
    for old in nodes {
      let disk = prepared.disks[old.id]
      let node = SimulatedNode(
        nodeIndex: old.nodeIndex, id: old.id, clock: old.clock, disk: disk ?? emptyDisk())
      node.incarnation = descriptor.membership.members[old.id]?.incarnation ?? newIncarnation()
      if disk == nil {
        try format(node, genesis: nil, of: descriptor.cluster)
      } else {
        node.synced = descriptor.position
      }
      if hasReturns, disk == nil || prepared.mayBeLate.contains(old.id) {
        node.isPermanentlyDown = era.random.chance(2, in: 3)
        node.unresponsiveSince = node.isPermanentlyDown ? now : nil
      }
      machines.append(node)
    }
    return machines
  }

  private func emptyDisk() -> SimulatedDisk {
    let disk = nodes[0].disk.copy()
    disk.wipe()
    return disk
  }

  /// Repeats an operator's command until it succeeds. Up to three power losses interrupt it.
  private func repeatUntilDone(
    on disks: [SimulatedDisk], _ command: () throws -> Void
  ) throws(SimulationViolation) {
    var losses = era.random.below(4)
    while true {
      if losses > 0 { disks.pick(&era.random).crash(after: Int(era.random.below(70))) }
      do {
        try command()
        for disk in disks { disk.restart(afterPowerLoss: &era.random) }
        return
      } catch {
        guard disks.contains(where: \.isDown) else {
          throw error as? SimulationViolation
            ?? SimulationViolation("epochs: the operator's command fails: \(error)")
        }
      }
      note("!!", "a power loss interrupts the operator")
      reach(.newEpochInterrupted)
      losses -= 1
      for disk in disks { disk.restart(afterPowerLoss: &era.random) }
    }
  }

  // MARK: Recovery

  /// Runs `kvctl recover apply` on some members' disks. Returns nil if its plan rejects them.
  private func recover(at time: LogTime) throws(SimulationViolation) -> PreparedEpoch? {
    let candidates = nodes.filter { !hasUnreliableDisk($0) }.shuffled(&era.random)
    let survivors = candidates.prefix(1 + Int(era.random.below(UInt64(parameters.nodes))))
    let all = SortedMap(survivors.map { ($0.id, $0.disk.afterCrash(&era.random)) })
    guard let first = try? Self.plan(all) else { return nil }
    let kept = all.keys.filter { first.membership.members[$0] != nil }
    guard kept.contains(where: { !isWitness(node($0)) }) else { return nil }
    note("!!", "the operator recovers from \(Array(all.keys)), and keeps \(kept)")
    try checkKeepsCommittedEntries(first)
    var prepared: PreparedEpoch?
    let open = { (directory: String) in all.first { "\($0.0)" == directory }?.1 ?? SimulatedDisk() }
    try repeatUntilDone(on: Array(all.values)) {
      let states = try all.map {
        try RecoveryResumePlanner.DataDirectoryState(reading: "\($0.0)", on: $0.1)
      }
      switch try RecoveryResumePlanner.decide(states) {
      case .finish(let directories):
        for directory in directories { try RecoveryExecutor.finish(directory, on: open(directory)) }
        reach(.recoveryResumed)
      case .restart:
        // The power loss came during the last sync.
        if states.contains(where: { $0.cluster != cluster }) { return }
        let plan = try Self.plan(all)
        let state = try RecoveredStoreState(plan, on: open)
        var executor = try RecoveryExecutor(
          plan, state, keeping: kept.map(\.number), at: UInt32(time.milliseconds / 1000),
          &era.random)
        executor.options = logOptions
        prepared = PreparedEpoch(
          epoch: executor.epoch, source: try source(plan, state.store, executor.epoch),
          disks: SortedMap(all.filter { kept.contains($0.0) }))
        try executor.run(on: open)
      }
    }
    reach(.recovered)
    return prepared
  }

  private static func plan(_ disks: SortedMap<NodeID, SimulatedDisk>) throws -> RecoveryPlan {
    try RecoveryPlan(
      disks.map { SurvivingReplica(directory: "\($0.0)", contents: try LogContents($0.1)) })
  }

  private func source(_ plan: RecoveryPlan, _ store: Store, _ epoch: NewEpoch)
    throws(SimulationViolation) -> SavedState
  {
    var oracle = oracle
    try oracle.recordEntries(
      plan.entries, after: plan.start?.file.descriptor.position ?? .origin,
      in: plan.copies[plan.best].node)
    if !oracle.isCommitted(plan.kept) { reach(.uncommittedEntryRecovered) }
    return SavedState(store: store, descriptor: epoch.descriptor, oracle: oracle)
  }

  /// Checks a plan that tells the operator that no acknowledged write is lost.
  private func checkKeepsCommittedEntries(_ plan: RecoveryPlan) throws(SimulationViolation) {
    guard !plan.mayLoseAcknowledgedWrites, plan.firstLost == nil,
      let last = oracle.committedPositions.last
    else { return }
    guard plan.kept < last || plan.kept.index < last.index else {
      return reach(.recoveredWithoutLoss)
    }
    throw SimulationViolation(
      "epochs: the plan keeps \(plan.kept) and reports no loss, but \(last) is committed")
  }

  // MARK: Restore

  private func chooseBackup(repeats: Bool) -> SavedState? {
    guard !era.snapshots.isEmpty else { return nil }
    let index = repeats ? era.restoredSnapshot : nil
    let chosen = index ?? Int(era.random.below(UInt64(era.snapshots.count)))
    if chosen == era.restoredSnapshot { reach(.restoredTwice) }
    era.restoredSnapshot = chosen
    return era.snapshots[chosen]
  }

  private func restore(_ source: SavedState, at time: LogTime) throws(SimulationViolation)
    -> PreparedEpoch
  {
    let first = nodes.filter { !isWitness($0) }.pick(&era.random)
    let others = nodes.filter { $0 !== first }.shuffled(&era.random)
      .prefix(Int(era.random.below(UInt64(parameters.nodes))))
    let members = ([first] + others).sorted { $0.id < $1.id }.map(member)
    note("!!", "the operator restores \(source.descriptor.position) on \(members.map(\.id))")
    let isByFounder = era.random.chance(1, in: 3)
    let epoch =
      isByFounder
      ? NewEpoch(
        restoring: source.store, source.descriptor, on: first.id,
        among: Membership(voters: members.map { $0.on(newIncarnation()) }), at: time)
      : try plannedEpoch(source, members, at: time)
    var disks = SortedMap<NodeID, SimulatedDisk>()
    for id in isByFounder ? [first.id] : members.map(\.id) {
      let disk = emptyDisk()
      try repeatUntilDone(on: [disk]) {
        // The power loss may have come during the last sync.
        if (try? LogContents.identity(disk)) == nil { try epoch.format(disk, as: id, logOptions) }
      }
      disks[id] = disk
    }
    reach(.restored)
    return PreparedEpoch(epoch: epoch, source: source, disks: disks, mayBeLate: others.map(\.id))
  }

  /// The epoch of `kvctl snapshot restore`, or of `kvctl setup --restore`.
  private func plannedEpoch(_ source: SavedState, _ members: [Member], at time: LogTime)
    throws(SimulationViolation) -> NewEpoch
  {
    let id = RestoreID(
      second: UInt32(time.milliseconds / 1000), nonce: UInt32(truncatingIfNeeded: era.random.next())
    )
    let backup = source.descriptor
    // As the manual says, the operator names an epoch if the default would precede the lost one.
    let isDefault = backup.cluster.epoch + 1 >= cluster.epoch && era.random.chance(1, in: 2)
    let number = isDefault ? nil : NewEpoch.number(after: backup.cluster, at: time)
    do throws(CommandFailure) {
      let plan = try RestorePlan(backup, members.map(\.place), id, as: .later(epoch: number))
      return NewEpoch(restoring: source.store, plan, id)
    } catch {
      throw SimulationViolation("epochs: the restore has no plan: \(error)")
    }
  }
}

extension EraOrigin {
  /// Begins the histories with writes of the values that the era inherits.
  fileprivate mutating func recordInitialValues(keys: UInt64, at now: Instant) {
    let (process, time) = (HistoryProcess.client(1 << 20), now.nanoseconds)
    let store = oracle.responseChecker.store
    func numbers(at key: Bytes) -> [HistoryValue] {
      let value = store.items(.key(key), at: .max).first?.value ?? []
      return stride(from: value.startIndex, to: value.endIndex, by: 8).map {
        .integer(Int64(SafetyOracle.number(value[$0...])))
      }
    }
    for key in 0..<keys {
      let name = HistoryValue.integer(Int64(key))
      for value in numbers(at: SimulatedClient.OperationKind.key(key)) {
        registers.invoke(process, "write", key: name, value, at: time)
        registers.complete(process, .ok, at: time)
      }
      for value in numbers(at: SimulatedClient.OperationKind.list(key)) {
        lists.invoke(process, "txn", .list([.list([.keyword("append"), name, value])]), at: time)
        lists.complete(process, .ok, at: time)
      }
    }
  }
}
