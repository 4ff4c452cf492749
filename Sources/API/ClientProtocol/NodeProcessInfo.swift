package import BinaryCodec
package import Determinism
package import NetworkTypes
package import RaftTypes

/// Process and host information in a node's status. The durations are at most one second out of
/// date.
package struct NodeProcessInfo: Hashable, Sendable {
  package var host = ""
  package var version = ""
  package var uptimeSeconds: UInt64 = 0
  /// The age of the node's last backup snapshot, or nil if it has made none.
  package var backupAgeSeconds: UInt64?
  /// Time until the earliest certificate expiry, or nil without TLS.
  package var certificateSecondsLeft: UInt64?
  /// A learner's replication lag: it has every write that was acknowledged at least this long ago.
  /// Nil for a voter.
  package var lagMilliseconds: UInt64?
  package var isWitness = false
  package var isPreferredLeader = false
  /// Whether the node is known to have no `addresses.networks`.
  package var servesNoAddresses = false
  /// The members to which the node's latest attempt to connect has failed.
  package var failedLinks: [NodeID] = []
  /// What the members' host names resolve to on this node. It is never encoded.
  package var memberNames = SortedMap<String, [IPAddress]>()
  /// The voters to which this voter has a slow or lossy link.
  package var slowLinks = SortedMap<NodeID, LinkProblem>()
  /// The medians of the latest probes of the disk, and of the delays of the event loop's timer.
  package var syncMicroseconds: UInt64?
  package var schedulingDelayMicroseconds: UInt64?
  /// The process's use of one core during the last second.
  package var cpuPercent: UInt64?
  /// Whether leadership and addresses go to other nodes first, because this one is or was slow.
  package var isAvoided = false
  package var diskFreeBytes: UInt64?
  /// The memory that counts against `memory.limit`, and that limit.
  package var memoryBytes: UInt64?
  package var memoryLimitBytes: UInt64?
  /// A lower bound on how far the node's clock is ahead of that of the node assembling the status.
  package var clockOffsetSeconds: Int32?
  /// The settings on which voters must agree, in a normal form. A witness has no VIP.
  package var vipAddress: String?
  package var profile: String?
  package var history: String?
  package var leaseReads: String?
  package var healthMoves: String?
  package var clientTLS: String?
  package var memberTLS: String?
  /// The clients that recently sent a duration without a unit: empty if none, and nil if unknown.
  package var unitlessDurationClients: String?

  package init() {}

  /// Reads named fields, and skips those of later releases.
  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init()
    for _ in 0..<(try reader.readCount(limit: Limits.infoFields)) {
      let name = try reader.readText(limit: Limits.name)
      let value = try reader.readText(limit: Limits.text)
      NodeInfoField.named(name)?.write(&self, value)
    }
  }

  package func write(to writer: inout ByteWriter) {
    let fields = NodeInfoField.forPeers.compactMap { field in
      field.read(self).map { (field.name, $0) }
    }
    writer.write(UInt32(fields.count))
    for (name, value) in fields {
      writer.write(text: name.description)
      writer.write(text: value)
    }
  }
}
