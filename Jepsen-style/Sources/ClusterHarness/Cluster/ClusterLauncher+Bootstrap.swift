internal import EntryFormat
internal import Glibc
internal import PosixStorage
package import RaftTypes
internal import WriteAheadLog

extension ClusterLauncher {
  /// Initializes the data directories of a new cluster like `kvctl cluster init`, but with any
  /// peer addresses and feature level.
  package func bootstrap(_ ids: [Int], level: FeatureLevel) throws(HarnessError) {
    let founders = ids.map(spec)
    var generator = SystemRandomNumberGenerator()
    let cluster = ClusterID(generator.next(), epoch: 1)
    let members = founders.map { spec in
      Member(
        id: NodeID(UInt64(spec.id)), incarnation: DiskIncarnation(generator.next()),
        peerAddress: spec.advertisedPeer ?? spec.peer, clientAddress: spec.client)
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
        cluster: cluster, node: member.id, incarnation: member.incarnation)
      do {
        try files.makeRoot()
        try WriteAheadLog.format(files, identity, genesis: genesis, level: level)
      } catch {
        throw HarnessError("cannot format \(spec.data): \(error)")
      }
    }
  }
}
