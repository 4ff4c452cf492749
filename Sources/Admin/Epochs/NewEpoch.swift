internal import Determinism
package import KeyValueStore
package import RaftTypes
package import WriteAheadLog

/// The first state of a recovery epoch, and the only builder of its data directories. Every restore
/// and recovery goes through it, so none can reuse a revision or a term.
package struct NewEpoch: Sendable {
  /// Where the state comes from.
  package enum Origin: Sendable {
    /// The disks of nodes that go on running on the same hosts.
    case survivors
    /// A snapshot or backups, which may be restored on other hosts.
    case backup
  }

  package let state: Store
  /// Describes the first snapshot, and with it the epoch's cluster ID and members.
  package let descriptor: SnapshotDescriptor
  /// The members' first term. `vip.command` uses terms as fencing tokens, so they continue from the
  /// Unix time in milliseconds: no cluster holds elections that often.
  package let term: Term

  /// - Parameter second: The current Unix time, which must be the same for all members.
  package init(
    _ store: Store, from origin: Origin, position: LogPosition, logTime: LogTime,
    as cluster: ClusterID, _ membership: Membership, at second: UInt32
  ) {
    var state = store
    state.resume(at: second)
    if origin == .backup { state.markPinsRestored() }
    self.state = state
    term = max(position.term, Term(UInt64(second) * 1000))
    descriptor = SnapshotDescriptor(
      position: position, logTime: logTime, membership: membership, cluster: cluster,
      stateHash: state.stateHash)
  }

  /// A restore that each member carries out for itself.
  package init(restoring store: Store, _ plan: RestorePlan, _ id: RestoreID) {
    let planned = plan.descriptor
    self.init(
      store, from: .backup, position: planned.position, logTime: planned.logTime,
      as: planned.cluster, planned.membership, at: id.second)
  }

  /// A restore on one of several founders. The others have no log and so cannot vote: `node` is the
  /// only voter until they have caught up.
  package init(
    restoring store: Store, _ backup: SnapshotDescriptor, on node: NodeID,
    among founders: Membership, at now: LogTime
  ) {
    let members = founders.members.map { ($0.0, $0.1.with($0.0 == node ? .none : .promotion)) }
    self.init(
      store, from: .backup, position: backup.position, logTime: backup.logTime,
      as: ClusterID(backup.cluster.number, epoch: Self.number(after: backup.cluster, at: now)),
      Membership(members: SortedMap(members), voters: [node]),
      at: UInt32(clamping: now.milliseconds / 1000))
  }

  /// The recovery epoch number for a restore of `backup`. It is the time in milliseconds, so that
  /// it also exceeds any epoch that was started after the backup was made.
  package static func number(after backup: ClusterID, at now: LogTime) -> UInt64 {
    max(backup.epoch + 1, now.milliseconds)
  }

  /// Initializes the empty data directory of the member `node`. Safe to repeat after a crash.
  /// - Parameter beforeCommit: runs while no node could start from the directory yet.
  package func format(
    _ files: some FileSystem, as node: NodeID, _ options: LogOptions = LogOptions(),
    beforeCommit: () throws(LogError) -> Void = {}
  ) throws(LogError) {
    guard let member = descriptor.membership.members[node] else {
      preconditionFailure("NewEpoch: \(node) is not a member")
    }
    let identity = DiskIdentity(
      cluster: descriptor.cluster, node: node, incarnation: member.incarnation)
    try WriteAheadLog.format(files, identity, from: descriptor, in: term, options) {
      writer throws(LogError) in
      for chunk in SnapshotEncoder(state.view()) { try writer.append(chunk[...]) }
      try beforeCommit()
    }
  }
}
