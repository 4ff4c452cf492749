package import CommandFailures
internal import Determinism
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

  /// - Parameter members: In ascending order of ID.
  package init(
    _ snapshot: SnapshotDescriptor, _ members: [MemberEndpoints], _ id: RestoreID,
    as identity: ClusterIDPolicy
  ) throws(CommandFailure) {
    let old = snapshot.cluster
    var hasher = DeterministicHasher(id.number)
    for number in [
      old.number, old.epoch, snapshot.position.term.number, snapshot.position.index.number,
      snapshot.stateHash,
    ] { hasher.add(number) }
    let list = members.map { "\($0.id.number)=\($0.peerAddress)/\($0.clientAddress)" }
    for byte in list.joined(separator: ",").utf8 { hasher.add(UInt64(byte)) }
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
        voters: members.map { member in
          Member(
            id: member.id, incarnation: DiskIncarnation(hasher.derive(for: member.id.number)),
            peerAddress: member.peerAddress, clientAddress: member.clientAddress)
        }), cluster: cluster, stateHash: snapshot.stateHash)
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
