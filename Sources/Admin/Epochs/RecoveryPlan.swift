package import CommandFailures
internal import Determinism
package import RaftTypes
package import WriteAheadLog

/// The state that can be recovered from a cluster's surviving disks, computed from their contents
/// alone.
///
/// The most up-to-date log, by term and then index, contains every committed entry that any of
/// these disks acknowledged, by the election restriction (Raft §5.4.1). All of it is kept, even
/// entries not known to be committed: keeping an unacknowledged write is allowed, but losing an
/// acknowledged one is not.
package struct RecoveryPlan: Equatable {
  /// The intact snapshot from which replay starts. `copy` is the index in `copies` of the replica
  /// that stores it.
  package struct BaseSnapshot: Equatable {
    package let copy: Int
    package let file: SnapshotFile
  }

  /// An entry that is corrupt in the most up-to-date log and is taken from another replica instead.
  package struct RepairedEntry: Equatable {
    package let position: LogPosition
    package let copy: Int
  }

  package let copies: [SurvivingReplica]
  package let cluster: ClusterID
  /// The index in `copies` of the most up-to-date log.
  package let best: Int
  /// The snapshot from which replay starts, or nil to start from an empty state at entry 1.
  package let start: BaseSnapshot?
  /// The contiguous log entries to replay, from the base snapshot through the last recovered entry.
  package let entries: [Entry]
  package let repairs: [RepairedEntry]
  /// The position of the last recovered entry.
  package let kept: LogPosition
  /// The leader's timestamp on the last recovered entry. The cluster accepted writes at least until
  /// then.
  package let keptTime: LogTime
  /// The first log entry that is intact on no surviving replica, if any. It and all later entries
  /// are lost.
  package let firstLost: LogPosition?
  /// All entries up to this index are known to be committed, because some node's snapshot covers
  /// them.
  package let knownCommitted: LogIndex
  /// The membership configurations in effect from log index `knownCommitted` through the last
  /// recovered entry, newest last. Never empty.
  let configurations: [Membership]

  package var membership: Membership { configurations[configurations.count - 1] }
  package var nextCluster: ClusterID { ClusterID(cluster.number, epoch: cluster.epoch + 1) }

  /// The voters whose disks are missing or may lack entries that they acknowledged.
  package var lostVoters: [NodeID] {
    let voterSets = Self.voterSets(of: membership)
    return membership.members.keys.filter { id in voterSets.contains { $0.contains(id) } }.filter {
      id in
      !copies.contains { copy in membership.members[id].map(copy.hasCompleteLog) ?? false }
    }
  }

  /// Whether the surviving disks can elect a leader, so that the nodes only need to be started.
  package var hasQuorum: Bool {
    // The nodes wait forever for an entry that was synced, and that none of them has intact.
    if let firstLost, copies.contains(where: { $0.contents.syncedEnd >= firstLost }) {
      return false
    }
    return Self.voterSets(of: membership).allSatisfy { voterSet in
      let voting = voterSet.filter { id in
        copies.contains { copy in membership.members[id].map(copy.canVote) ?? false }
      }
      return voting.count > voterSet.count / 2
    }
  }

  /// Whether acknowledged writes may be missing from all surviving disks. That is possible if the
  /// lost voters formed a majority in any of `configurations`, because they could then commit
  /// entries on their own. In a joint configuration only the incoming voters count, because they
  /// commit the next configuration without the outgoing ones.
  package var mayLoseAcknowledgedWrites: Bool {
    configurations.contains { membership in
      let lost = membership.voters.filter { id in
        !copies.contains { copy in membership.members[id].map(copy.hasCompleteLog) ?? false }
      }
      return lost.count > membership.voters.count / 2
    }
  }

  private static func voterSets(of membership: Membership) -> [[NodeID]] {
    [membership.voters] + (membership.outgoing.map { [$0] } ?? [])
  }
}

extension RecoveryPlan {
  /// Computes the plan. Throws if the replicas are incompatible or no state can be recovered.
  package init(_ copies: [SurvivingReplica]) throws(CommandFailure) {
    let ranked = try Self.ranked(copies)
    guard let best = ranked.first else {
      throw CommandFailure("specify the data directories of the surviving nodes", status: .usage)
    }
    let start = Self.start(for: copies[best], in: copies)
    let contents = copies[best].contents
    let missing = contents.base
    guard start != nil || missing == .origin else {
      throw CommandFailure(
        "\(copies[best].directory) has the latest log, but it begins after entry "
          + "\(missing.index.number) and no intact snapshot covers the entries up to there; "
          + "restore a file in snapshots/ from a backup, or omit this directory to use the next "
          + "most recent log")
    }
    let history = RepairedLog(from: start?.file.descriptor.position, copies[best], copies)
    guard let kept = history.entries.last?.position ?? start?.file.descriptor.position else {
      throw CommandFailure(
        """
        \(copies[best].directory): no log entry is readable, and there is no usable snapshot; \
        omit this directory, or restore a backup with kvctl snapshot restore
        """)
    }
    self.copies = copies
    cluster = copies[best].contents.identity.cluster
    self.best = best
    self.start = start
    self.kept = kept
    entries = history.entries
    repairs = history.repairs
    firstLost = history.firstLost
    keptTime = max(
      entries.last?.logTime ?? .zero, start?.file.descriptor.logTime ?? .zero)
    let knownCommitted = min(
      kept.index,
      copies.map { max($0.contents.base.index, $0.contents.snapshots.first.index) }.max() ?? .zero)
    self.knownCommitted = knownCommitted
    configurations = Self.configurations(start?.file.descriptor.membership, entries, knownCommitted)
    guard !configurations.isEmpty else {
      throw CommandFailure(
        """
        \(copies[best].directory): the log contains no cluster membership, so the members are \
        unknown; omit this directory, or restore a backup with kvctl snapshot restore
        """)
    }
  }

  /// Returns the indices of the surviving replicas in `copies`, sorted with the most up-to-date log
  /// first. Among equally up-to-date logs, the one with fewer corrupt entries comes first.
  private static func ranked(_ copies: [SurvivingReplica]) throws(CommandFailure) -> [Int] {
    for (index, copy) in copies.enumerated() {
      for other in copies[..<index] { try checkCompatible(copy, with: other) }
    }
    return copies.indices.sorted { a, b in
      guard copies[a].last == copies[b].last else { return copies[a].last > copies[b].last }
      return (copies[a].faulty.count, a) < (copies[b].faulty.count, b)
    }
  }

  private static func checkCompatible(
    _ copy: SurvivingReplica, with other: SurvivingReplica
  ) throws(CommandFailure) {
    let (ours, theirs) = (copy.contents.identity.cluster, other.contents.identity.cluster)
    guard ours.number == theirs.number else {
      throw CommandFailure(
        "\(other.directory) belongs to cluster \(theirs), \(copy.directory) to \(ours); "
          + "specify directories from only one cluster")
    }
    guard ours.epoch == theirs.epoch else {
      let old = ours.epoch < theirs.epoch ? copy : other
      throw CommandFailure(
        """
        \(old.directory) is from an earlier recovery epoch (it holds data from before the \
        cluster was last recovered or restored); omit it. Once the cluster is running, move \
        that directory aside and add its node again with kvctl member add
        """
      )
    }
    guard ours == theirs else {
      throw CommandFailure(
        "\(other.directory) and \(copy.directory) come from two independent recoveries; "
          + "specify directories from only one recovery")
    }
    guard copy.node != other.node else {
      throw CommandFailure(
        "\(other.directory) and \(copy.directory) both belong to node \(copy.node.number); "
          + "specify only one of them")
    }
  }

  /// Returns the newest intact snapshot, from any replica, on top of which the log of `best` can be
  /// replayed.
  private static func start(for best: SurvivingReplica, in copies: [SurvivingReplica])
    -> BaseSnapshot?
  {
    var found: BaseSnapshot?
    for (index, copy) in copies.enumerated() {
      for file in copy.contents.snapshots {
        let position = file.descriptor.position
        guard position == best.last || best.contents.holds(position),
          found.map({ $0.file.descriptor.position.index < position.index }) ?? true
        else { continue }
        found = BaseSnapshot(copy: index, file: file)
      }
    }
    return found
  }

  /// The configuration in effect at `knownCommitted`, and all later ones.
  private static func configurations(
    _ first: Membership?, _ entries: [Entry], _ knownCommitted: LogIndex
  ) -> [Membership] {
    var found = first.map { [$0] } ?? []
    for entry in entries {
      switch entry.payload {
      case .genesis(_, let membership), .membership(let membership):
        if entry.index <= knownCommitted { found.removeAll() }
        found.append(membership)
      case .termStart, .command, .address, .snapshotMark, .level: break
      }
    }
    return found
  }
}

/// The entries of the most up-to-date log after the base snapshot, with corrupt entries replaced
/// from other replicas.
private struct RepairedLog {
  var entries: [Entry] = []
  var repairs: [RecoveryPlan.RepairedEntry] = []
  var firstLost: LogPosition?

  init(from start: LogPosition?, _ best: SurvivingReplica, _ copies: [SurvivingReplica]) {
    let first = start?.index ?? .zero
    guard best.last.index > first, best.last != start else { return }
    for slot in best.contents.slots where slot.position.index > first {
      switch slot {
      case .entry(let entry): entries.append(entry)
      case .faulty(let position):
        guard let index = copies.firstIndex(where: { $0.entry(at: position) != nil }),
          let entry = copies[index].entry(at: position)
        else {
          firstLost = position
          return
        }
        entries.append(entry)
        repairs.append(RecoveryPlan.RepairedEntry(position: position, copy: index))
      }
    }
  }
}

extension SnapshotFile? {
  fileprivate var index: LogIndex { self?.descriptor.position.index ?? .zero }
}
