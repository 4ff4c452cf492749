internal import EntryFormat
internal import Glibc
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// Initializes the data directories of a new cluster like `kvctl cluster init`, but with arbitrary
/// peer addresses.
enum ClusterBootstrap {
  /// A member's data directory and advertised addresses.
  struct MemberSpec: Sendable {
    let id: NodeID
    let data: String
    let peer: String
    let client: String
  }

  /// Generates a cluster ID and formats the data directories of the initial members.
  static func write(_ founders: [MemberSpec], level: FeatureLevel) throws(HarnessError) {
    var generator = SystemRandomNumberGenerator()
    let cluster = ClusterID(generator.next(), epoch: 1)
    let members = founders.map { spec in
      Member(
        id: spec.id, incarnation: DiskIncarnation(generator.next()), peerAddress: spec.peer,
        clientAddress: spec.client)
    }
    var now = timespec()
    clock_gettime(CLOCK_REALTIME, &now)
    let genesis = Entry(
      position: LogPosition(term: .zero, index: LogIndex(1)),
      logTime: LogTime(milliseconds: UInt64(now.tv_sec) * 1000),
      payload: .genesis(cluster, Membership(voters: members)))
    for (spec, member) in zip(founders, members) {
      let files = PosixFileSystem(root: spec.data)
      let identity = DiskIdentity(
        cluster: cluster, node: spec.id, incarnation: member.incarnation)
      do {
        try files.makeRoot()
        try WriteAheadLog.format(files, identity, genesis: genesis, level: level)
      } catch {
        throw HarnessError("cannot format \(spec.data): \(error)")
      }
    }
  }
}
