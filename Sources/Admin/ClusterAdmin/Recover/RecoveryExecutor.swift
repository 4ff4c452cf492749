package import AdminSupport
internal import ClusterBootstrap
internal import Determinism
internal import Glibc
package import KeyValueStore
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// Writes the recovered state into the surviving nodes' data directories. It becomes the initial
/// state of the next recovery epoch (the cluster's generation after a disaster recovery).
package struct RecoveryExecutor {
  package let plan: RecoveryPlan
  /// The initial state of the recovered nodes.
  package let state: Store
  /// The surviving replicas that become the voters of the recovered cluster.
  package let survivors: [SurvivingReplica]
  /// The options used only while creating the new Raft logs. Each node uses its own configured
  /// options when it later opens its log.
  var options = LogOptions()

  /// - Parameter kept: the IDs of the nodes that stay in the cluster. If nil, every node whose data
  ///   directory was supplied stays.
  package init(
    _ plan: RecoveryPlan, _ state: RecoveredStoreState, keeping kept: [UInt64]?
  ) throws(CommandFailure) {
    self.plan = plan
    var store = state.store
    store.resume(at: UInt32(clamping: time(nil)))
    self.state = store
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
  }

  /// Describes the first snapshot of the recovered cluster. Each voter gets a new disk incarnation
  /// (the unique ID of its data directory), because votes and acknowledgments from before the
  /// recovery no longer count.
  func descriptor() -> SnapshotDescriptor {
    var random = SystemRandomNumberGenerator()
    let members = survivors.compactMap { copy in
      plan.membership.members[copy.node]?.with(.none).on(DiskIncarnation(random.next()))
    }
    return SnapshotDescriptor(
      position: plan.kept, logTime: state.appliedTime,
      membership: Membership(voters: members),
      cluster: plan.nextCluster.with(epochID: random.next()), stateHash: state.stateHash)
  }

  /// Stages the recovered data in every surviving node's directory, then swaps it with the old
  /// data. Safe to repeat.
  package func run() throws(CommandFailure) {
    try prepare()
    for copy in survivors { try Self.finish(copy.directory) }
  }

  /// Stages the new data of every survivor, without touching the old data.
  func prepare() throws(CommandFailure) {
    let descriptor = descriptor()
    for copy in survivors { try prepare(copy, descriptor) }
  }

  /// Stages the recovered data in one surviving node's directory.
  func prepare(
    _ copy: SurvivingReplica, _ descriptor: SnapshotDescriptor
  ) throws(CommandFailure) {
    guard let member = descriptor.membership.members[copy.node] else {
      preconditionFailure("RecoveryExecutor: \(copy.node) is no member of the new epoch")
    }
    let identity = DiskIdentity(
      cluster: descriptor.cluster, node: copy.node, incarnation: member.incarnation)
    do throws(LogError) {
      let change = RecoveryEpochMigration(
        PosixFileSystem(root: copy.directory), epoch: descriptor.cluster.epoch)
      try state.format(try change.prepare(), identity, descriptor, options)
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
  package static func finish(_ directory: String) throws(CommandFailure) {
    do throws(LogError) {
      guard let change = try RecoveryEpochMigration.found(on: PosixFileSystem(root: directory))
      else {
        return
      }
      try change.complete()
      // The staging directory is empty now, and a failure to remove it is harmless.
      rmdir("\(directory)/\(change.prepared)")
    } catch {
      throw CommandFailure(
        "\(directory): \(error); the recovery is incomplete; repeat the command")
    }
  }
}
