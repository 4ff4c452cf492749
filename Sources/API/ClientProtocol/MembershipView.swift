package import BinaryCodec
package import Determinism
package import RaftTypes

/// The current cluster configuration and each member's replication progress.
package struct MembershipView: Hashable, Sendable {
  package let membership: Membership
  /// The log index of the configuration entry.
  package let index: LogIndex
  /// Whether the configuration entry is committed.
  package let isCommitted: Bool
  /// The current leader. If nil, no leader is known, and the view comes from the responding node's
  /// own, possibly stale, state.
  package let leader: NodeID?
  /// The responding node's last log index.
  package let last: LogIndex
  /// The match index of each member. Empty if there is no leader.
  package let matches: SortedMap<NodeID, LogIndex>

  package init(
    membership: Membership, index: LogIndex, isCommitted: Bool, leader: NodeID?, last: LogIndex,
    matches: SortedMap<NodeID, LogIndex>
  ) {
    self.membership = membership
    self.index = index
    self.isCommitted = isCommitted
    self.leader = leader
    self.last = last
    self.matches = matches
  }
}

extension MembershipView: BinaryCoded {
  package var encodedSize: Int {
    membership.members.values.reduce(64) { $0 + $1.encodedSize + 32 }
  }

  package func write(to writer: inout ByteWriter) {
    MembershipFormat.write(membership, to: &writer)
    writer.write(index.number)
    writer.write(isCommitted)
    writer.write(optional: leader) { $0.write($1.number) }
    writer.write(last.number)
    writer.write(UInt32(matches.count))
    for (node, match) in matches {
      writer.write(node.number)
      writer.write(match.number)
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    membership = try MembershipFormat.readMembership(from: &reader)
    index = LogIndex(try reader.readUInt64())
    isCommitted = try reader.readBool()
    leader = try reader.readOptional { (inner: inout ByteReader) throws(BinaryDecodingError) in
      NodeID(try inner.readUInt64())
    }
    last = LogIndex(try reader.readUInt64())
    let count = try reader.readCount(limit: Limits.nodes)
    var matches = SortedMap<NodeID, LogIndex>()
    for _ in 0..<count {
      let node = NodeID(try reader.readUInt64())
      if let last = matches.keys.last, node <= last {
        throw .inconsistent("\(node) is out of order in the member list")
      }
      matches[node] = LogIndex(try reader.readUInt64())
    }
    self.matches = matches
  }
}
