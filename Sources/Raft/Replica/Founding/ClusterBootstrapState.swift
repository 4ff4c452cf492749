package import BinaryCodec
internal import EntryFormat
package import RaftTypes

/// The proposed initial state of a new cluster.
package struct BootstrapProposal: Hashable, Sendable {
  package let cluster: ClusterID
  /// The initial members, with their disk incarnations at the time of the proposal.
  package let membership: Membership
  package let time: LogTime
  package let level: FeatureLevel
  /// The first command in the new log. Nil if the proposing node instead restores a backup and
  /// replicates it to the others.
  package let command: Bytes?

  package init(
    cluster: ClusterID, membership: Membership, time: LogTime, level: FeatureLevel, command: Bytes?
  ) {
    self.cluster = cluster
    self.membership = membership
    self.time = time
    self.level = level
    self.command = command
  }

  var genesis: Entry {
    Entry(
      position: LogPosition(term: .zero, index: LogIndex(1)), logTime: time,
      payload: .genesis(cluster, membership))
  }
}

/// A node's progress in bootstrapping a cluster, stored in its `founding` file and reported to the
/// other initial members.
package struct ClusterBootstrapState: Hashable, Sendable {
  package let disk: DiskIncarnation
  /// The latest bootstrap proposals that this node accepted, oldest first. Earlier ones are kept
  /// because another node may already have created the cluster from one and need this node's vote.
  private(set) var commitments: [BootstrapProposal] = []

  private static let version: UInt8 = 1

  package init(disk: DiskIncarnation) { self.disk = disk }

  package init(decoding bytes: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(bytes)
    let version = try reader.readUInt8()
    guard version == Self.version else { throw .unknown("version", value: UInt64(version)) }
    disk = DiskIncarnation(try reader.readUInt64())
    for _ in 0..<(try reader.readCount(limit: Limits.foundingCommitments)) {
      let genesis = try EntryFormat.read(from: &reader)
      guard case .genesis(let cluster, let membership) = genesis.payload else {
        throw .unknown("first entry", value: genesis.index.number)
      }
      commitments.append(
        BootstrapProposal(
          cluster: cluster, membership: membership, time: genesis.logTime,
          level: FeatureLevel(try reader.readUInt8()),
          command: try reader.readBool() ? try reader.readSized(limit: bytes.count) : nil))
    }
    try reader.finish()
  }

  package var commitment: BootstrapProposal? { commitments.last }

  mutating func commit(to proposal: BootstrapProposal) {
    commitments = (commitments + [proposal]).suffix(Limits.foundingCommitments)
  }

  package var encoded: Bytes {
    var writer = ByteWriter()
    writer.write(Self.version)
    writer.write(disk.number)
    writer.write(UInt32(commitments.count))
    for proposal in commitments {
      EntryFormat.write(proposal.genesis, to: &writer)
      writer.write(proposal.level.number)
      writer.write(optional: proposal.command) { $0.write(sized: $1) }
    }
    return writer.bytes[...]
  }
}
