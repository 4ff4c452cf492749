package import BinaryCodec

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

  package init() {}

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    func optional() throws(BinaryDecodingError) -> UInt64? {
      try reader.readBool() ? try reader.readUInt64() : nil
    }
    host = try reader.readText(limit: Limits.text)
    version = try reader.readText(limit: Limits.text)
    uptimeSeconds = try reader.readUInt64()
    backupAgeSeconds = try optional()
    certificateSecondsLeft = try optional()
    lagMilliseconds = try optional()
    (isWitness, isPreferredLeader) = (try reader.readBool(), try reader.readBool())
  }

  package func write(to writer: inout ByteWriter) {
    writer.write(text: host)
    writer.write(text: version)
    writer.write(uptimeSeconds)
    for value in [backupAgeSeconds, certificateSecondsLeft, lagMilliseconds] {
      writer.write(optional: value) { $0.write($1) }
    }
    writer.write(isWitness)
    writer.write(isPreferredLeader)
  }
}
