package import BinaryCodec
package import RaftTypes

/// What one vipguard knows about an address whose hosts elect the holder on its network segment.
package struct SegmentView: Hashable, Sendable {
  /// This host, another one that is heard on the segment, or the one that the leader vouches for.
  package var holder: NodeID?
  /// This host's fencing token if it is the holder, and otherwise the highest one that it knows.
  package var token: UInt64 = 0
  /// Whether the holder is known to pass its checks.
  package var isHealthy = false
  /// Whether this host has won the election, and does not have the address yet.
  package var isClaiming = false
  /// Whether the leader vouches for the holder, if that is another host.
  package var hasQuorum = false
  /// Whether this vipguard has received a heartbeat.
  package var hasHeard = false
  /// Whether this host takes the address only by order, because heartbeats may not reach it.
  package var isDeaf = false
  /// The latest period in which this host was a second holder, as fencing tokens.
  package var overlap: ClosedRange<UInt64>?

  /// Tokens stay below this, so that JSON numbers can represent them.
  package static let tokenLimit: UInt64 = 1 << 53

  package init() {}

  package func write(to writer: inout ByteWriter) {
    writer.write(optional: holder) { $0.write($1.number) }
    writer.write(token)
    for flag in [isHealthy, isDeaf, hasHeard, hasQuorum, isClaiming] { writer.write(flag) }
    writer.write(optional: overlap) { $1.write(to: &$0) }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    holder = try reader.readBool() ? NodeID(try reader.readUInt64()) : nil
    (token, isHealthy, isDeaf) = try (reader.readUInt64(), reader.readBool(), reader.readBool())
    (hasHeard, hasQuorum) = try (reader.readBool(), reader.readBool())
    isClaiming = try reader.readBool()
    overlap = try reader.readBool() ? try ClosedRange(from: &reader) : nil
  }
}

extension ClosedRange<UInt64> {
  func write(to writer: inout ByteWriter) {
    writer.write(lowerBound)
    writer.write(upperBound)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let (start, end) = try (reader.readUInt64(), reader.readUInt64())
    guard start <= end else { throw .inconsistent("a period ends before it begins") }
    self = start...end
  }
}

extension LogTime {
  /// When a fencing token was issued, which is its value in microseconds if the clocks are right.
  package init(token: UInt64) { self.init(milliseconds: token / 1000) }
}
