package import AdminSupport
internal import Determinism
internal import KeyValueClient
package import RaftTypes
internal import WriteAheadLog

/// The identity and membership of a restored cluster. They are derived deterministically from the
/// snapshot, the member list and the restore ID, so every node computes the same plan
/// independently.
///
/// Any difference in these inputs yields different disk incarnations (the data directory IDs
/// recorded in the membership), so nodes that were not restored together reject each other.
package struct RestorePlan: Equatable {
  package let descriptor: SnapshotDescriptor

  /// How the restored cluster's ID is chosen.
  package enum ClusterIDPolicy: Equatable {
    /// Keeps the snapshot's cluster ID but increases its recovery epoch (the cluster's generation
    /// after a disaster recovery). If `epoch` is nil, the next epoch is used.
    case later(epoch: UInt64?)
    /// A new cluster ID.
    case new
  }

  package init(
    _ snapshot: SnapshotDescriptor, _ members: MemberList, _ id: RestoreID,
    as identity: ClusterIDPolicy
  ) throws(CommandFailure) {
    let old = snapshot.cluster
    var hasher = DeterministicHasher(id.number)
    for number in [
      old.number, old.epoch, snapshot.position.term.number, snapshot.position.index.number,
      snapshot.stateHash,
    ] { hasher.add(number) }
    for byte in members.text.utf8 { hasher.add(UInt64(byte)) }
    let cluster: ClusterID
    switch identity {
    case .later(let epoch):
      let next = epoch ?? old.epoch + 1
      guard next > old.epoch else {
        throw CommandFailure(
          "--epoch \(next) must be greater than the snapshot's recovery epoch "
            + "(\(old.epoch)); otherwise old members could join the restored cluster",
          status: .usage)
      }
      guard next <= ClusterID.lastEpoch else {
        throw CommandFailure("--epoch must be at most \(ClusterID.lastEpoch)", status: .usage)
      }
      cluster = ClusterID(old.number, epoch: next).with(epochID: hasher.derive(for: 0))
    case .new:
      cluster = ClusterID(hasher.derive(for: 0), epoch: 1)
    }
    hasher.add(cluster.number)
    hasher.add(cluster.epoch)
    descriptor = SnapshotDescriptor(
      position: snapshot.position, logTime: snapshot.logTime,
      membership: Membership(
        voters: members.members.map { member in
          Member(
            id: NodeID(member.id), incarnation: DiskIncarnation(hasher.derive(for: member.id)),
            peerAddress: member.peer.description, clientAddress: member.client.description)
        }), cluster: cluster, stateHash: snapshot.stateHash)
  }

  /// Returns a copy of the snapshot descriptor with the given state hash. A restore needs this
  /// after advancing the store's revision, which changes the hash.
  func descriptor(of stateHash: UInt64) -> SnapshotDescriptor {
    SnapshotDescriptor(
      position: descriptor.position, logTime: descriptor.logTime,
      membership: descriptor.membership, cluster: descriptor.cluster, stateHash: stateHash)
  }

  /// Returns the disk identity of node `id`, or nil if that node is not a member.
  func disk(of id: UInt64) -> DiskIdentity? {
    descriptor.membership.members[NodeID(id)].map { member in
      DiskIdentity(
        cluster: descriptor.cluster, node: member.id, incarnation: member.incarnation)
    }
  }
}

/// An order-dependent hash of a sequence of numbers.
private struct DeterministicHasher {
  private var state: UInt64

  init(_ seed: UInt64) { state = seed }

  mutating func add(_ number: UInt64) {
    var random = SeededRandom(seed: state ^ number)
    state = random.next()
  }

  /// Derives a value for `purpose` without changing the hasher's state.
  func derive(for purpose: UInt64) -> UInt64 {
    var hasher = self
    hasher.add(purpose)
    hasher.add(0x7175_6f69_6e21)
    return hasher.state
  }
}
