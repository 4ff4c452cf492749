package import AdminSupport
internal import ClusterBootstrap
internal import Determinism
internal import Glibc
package import KeyValueStore
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// Writes what a plan keeps into the survivors' directories, as the first state of the next epoch.
package struct RecoveryApplication {
  package let plan: RecoveryPlan
  /// What the nodes begin with.
  package let state: Store
  /// The copies whose nodes are the voters of the new epoch.
  package let survivors: [SurvivingCopy]
  /// Of the logs that are made; the nodes open them with their own.
  var options = LogOptions()

  /// - Parameter kept: ids of the nodes to go on with; nil: all whose directories were named.
  package init(
    _ plan: RecoveryPlan, _ state: ReplayedState, keeping kept: [UInt64]?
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

  /// What the new epoch begins with. The voters' disks are new ones to it: what they promised in
  /// the old epoch means nothing here.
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

  /// Prepares the new data of every survivor, and then exchanges it for the old. May be repeated.
  package func run() throws(CommandFailure) {
    try prepare()
    for copy in survivors { try Self.finish(copy.directory) }
  }

  /// The new data of every survivor, whole, beside the old, which is not touched.
  func prepare() throws(CommandFailure) {
    let descriptor = descriptor()
    for copy in survivors { try prepare(copy, descriptor) }
  }

  /// The new data of one.
  func prepare(
    _ copy: SurvivingCopy, _ descriptor: SnapshotDescriptor
  ) throws(CommandFailure) {
    guard let member = descriptor.membership.members[copy.node] else {
      preconditionFailure("RecoveryApplication: \(copy.node) is no member of the new epoch")
    }
    let identity = DiskIdentity(
      cluster: descriptor.cluster, node: copy.node, incarnation: member.incarnation)
    do throws(LogFault) {
      let change = EpochChange(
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

  /// Exchanges prepared data for what is there.
  package static func finish(_ directory: String) throws(CommandFailure) {
    do throws(LogFault) {
      guard let change = try EpochChange.found(on: PosixFileSystem(root: directory)) else {
        return
      }
      try change.complete()
      // Empty now; that it stays would do no harm.
      rmdir("\(directory)/\(change.prepared)")
    } catch {
      throw CommandFailure(
        "\(directory): \(error); the recovery is incomplete; repeat the command")
    }
  }
}
