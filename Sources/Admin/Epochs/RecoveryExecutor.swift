package import CommandFailures
package import Determinism
internal import KeyValueStore
internal import RaftTypes
package import WriteAheadLog

/// Writes the recovered state into the surviving nodes' data directories. It becomes the initial
/// state of the next recovery epoch (the cluster's generation after a disaster recovery).
package struct RecoveryExecutor {
  package let epoch: NewEpoch
  /// The surviving replicas that become the voters of the recovered cluster.
  package let survivors: [SurvivingReplica]
  /// The options used only while creating the new Raft logs. Each node uses its own configured
  /// options when it later opens its log.
  package var options = LogOptions()

  /// - Parameters:
  ///   - kept: The IDs of the nodes that stay in the cluster. If nil, every node whose data
  ///     directory was supplied stays.
  ///   - second: The current Unix time.
  package init(
    _ plan: RecoveryPlan, _ state: RecoveredStoreState, keeping kept: [UInt64]?, at second: UInt32,
    _ random: inout SeededRandom
  ) throws(CommandFailure) {
    let known = plan.copies.map { $0.node.number }
    if let unknown = kept?.first(where: { !known.contains($0) }) {
      throw CommandFailure(
        "--keep-node \(unknown): no data directory of that node was specified", status: .usage)
    }
    survivors = plan.copies.filter { kept?.contains($0.node.number) ?? true }
    for copy in survivors where plan.membership.members[copy.node] == nil {
      throw CommandFailure(
        "\(copy.directory): node \(copy.node.number) was not a member of the cluster; omit "
          + "this directory")
    }
    // Each voter gets a new disk incarnation, because votes and acknowledgments from before the
    // recovery no longer count.
    let members = survivors.compactMap { copy in
      plan.membership.members[copy.node]?.with(.none).on(DiskIncarnation(random.next()))
    }
    epoch = NewEpoch(
      state.store, from: .survivors, position: plan.kept, logTime: state.store.appliedTime,
      as: plan.nextCluster.with(epochID: random.next()), Membership(voters: members), at: second)
  }

  /// Stages the recovered data in every surviving node's directory, then swaps it with the old
  /// data. After an interruption, `RecoveryResumePlanner` decides how to go on.
  /// - Parameter files: Opens one of the plan's directories.
  package func run(on files: (String) -> some FileSystem) throws(CommandFailure) {
    for copy in survivors { try prepare(copy, on: files(copy.directory)) }
    for copy in survivors { try Self.finish(copy.directory, on: files(copy.directory)) }
  }

  /// Stages the recovered data in one surviving node's directory, without touching the old data.
  func prepare(_ copy: SurvivingReplica, on files: some FileSystem) throws(CommandFailure) {
    do throws(LogError) {
      let change = RecoveryEpochMigration(files, epoch: epoch.descriptor.cluster.epoch)
      try epoch.format(try change.prepare(), as: copy.node, options)
    } catch {
      if case .alreadyFormatted(let found) = error {
        throw CommandFailure(
          "\(copy.directory)/\(found.joined(separator: ", ")) contains data saved by an "
            + "earlier recovery; move it elsewhere first; nothing was changed")
      }
      throw CommandFailure(
        "cannot prepare \(copy.directory): \(error); no node's data was changed, repeat the command"
      )
    }
  }

  /// Replaces a directory's active data with its staged data.
  /// - Returns: The epoch of that data, or nil if none was staged.
  @discardableResult
  package static func finish(_ directory: String, on files: some FileSystem) throws(CommandFailure)
    -> UInt64?
  {
    do throws(LogError) {
      let change = try RecoveryEpochMigration.found(on: files)
      try change?.complete()
      return change?.epoch
    } catch {
      throw CommandFailure(
        "\(directory): \(error); the recovery is incomplete; repeat the command")
    }
  }
}
