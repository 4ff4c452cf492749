internal import BinaryCodec
public import RaftTypes

/// Identifies the cluster, node and disk incarnation that a data directory belongs to.
public struct DiskIdentity: Hashable, Sendable {
  public let cluster: ClusterID
  public let node: NodeID
  /// The ID under which the cluster knows this disk. If the Raft hard state (term and vote) is
  /// lost, the disk gets a new ID, because the node no longer knows how it voted.
  public let incarnation: DiskIncarnation
  /// The value that `incarnation` had when the disk was formatted. Log segments are labeled with
  /// this permanent ID, so they remain valid when a lost hard state forces `incarnation` to change.
  public let origin: DiskIncarnation

  /// - Parameter origin: the first incarnation, or nil if it equals `incarnation`.
  public init(
    cluster: ClusterID, node: NodeID, incarnation: DiskIncarnation, origin: DiskIncarnation? = nil
  ) {
    self.cluster = cluster
    self.node = node
    self.incarnation = incarnation
    self.origin = origin ?? incarnation
  }

  /// Returns the identity of the same disk with a new incarnation.
  func renewed(_ incarnation: DiskIncarnation) -> DiskIdentity {
    DiskIdentity(cluster: cluster, node: node, incarnation: incarnation, origin: origin)
  }

  /// Whether `other` identifies the same formatted disk, even if its incarnation has changed since.
  func isSameDisk(as other: DiskIdentity) -> Bool {
    cluster == other.cluster && node == other.node && origin == other.origin
  }

  func write(to writer: inout ByteWriter) {
    writer.write(cluster.number)
    writer.write(cluster.epochWord)
    writer.write(node.number)
    writer.write(incarnation.number)
    writer.write(origin.number)
  }

  static func read(from reader: inout ByteReader) throws(BinaryDecodingError) -> DiskIdentity {
    DiskIdentity(
      cluster: ClusterID(try reader.readUInt64(), epoch: try reader.readUInt64()),
      node: NodeID(try reader.readUInt64()),
      incarnation: DiskIncarnation(try reader.readUInt64()),
      origin: DiskIncarnation(try reader.readUInt64()))
  }
}

extension DiskIdentity: CustomStringConvertible {
  public var description: String {
    let renewal = origin == incarnation ? "" : ", formatted as \(origin)"
    return "cluster \(cluster), node \(node), disk \(incarnation)\(renewal)"
  }
}
