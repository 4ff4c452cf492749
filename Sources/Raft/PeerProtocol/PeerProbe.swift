internal import BinaryCodec
package import ClientProtocol
package import Determinism
package import RaftTypes

/// The messages with which members measure their links and compare their speed (decision 83).
package enum PeerProbe: Hashable, Sendable {
  /// Padded to fill a jumbo frame, so that it fails wherever a large entry would.
  case request(sentAt: Instant)
  case reply(sentAt: Instant)
  case report(Report)

  /// The sender's latency measurements and its assessment of its own speed. Nil means unknown.
  package struct Report: Hashable, Sendable {
    package var syncTime: TimeSpan?
    package var schedulingDelay: TimeSpan?
    package var fastestRoundTrip: TimeSpan?
    /// The delay that a slow disk or CPU, or loss on most of its links, adds to the sender's
    /// acknowledgements.
    package var slowdown = TimeSpan.zero
    /// The delay that slow nodes and links would add to a write if the sender led. Nil if it should
    /// not lead.
    package var leaderSlowdown: TimeSpan?
    /// If the sender should not lead: the `leaderSlowdown` of the best voter to which it could
    /// transfer leadership. The receiver may have no link to that voter.
    package var relayedSlowdown: TimeSpan?
    package var commit = LogIndex.zero
    package var isAvoided = false
    /// The problem that the sender has detected on its link to the receiver, if any.
    package var link: LinkProblem?

    package init() {}
  }

  private static let padding = [UInt8](repeating: 0, count: 9000)

  /// An upper bound on the encoded size in bytes.
  var encodedSize: Int { if case .request = self { 9 + Self.padding.count } else { 80 } }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .request(let sentAt):
      writer.write(UInt8(1))
      writer.write(sentAt.nanoseconds)
      writer.write(raw: Self.padding[...])
    case .reply(let sentAt):
      writer.write(UInt8(2))
      writer.write(sentAt.nanoseconds)
    case .report(let report):
      writer.write(UInt8(3))
      for span in [
        report.syncTime, report.schedulingDelay, report.fastestRoundTrip, report.slowdown,
        report.leaderSlowdown, report.relayedSlowdown,
      ] {
        // Microseconds are clamped to 32 bits, so that the receiver's arithmetic cannot overflow.
        writer.write(optional: span) { $0.write(UInt32(clamping: $1.nanoseconds / 1000)) }
      }
      writer.write(report.commit.number)
      writer.write(report.isAvoided)
      writer.write(text: report.link?.text ?? "")
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    func span() throws(BinaryDecodingError) -> TimeSpan? {
      try reader.readBool() ? .microseconds(UInt64(try reader.readUInt32())) : nil
    }
    switch try reader.readUInt8() {
    case 1:
      self = .request(sentAt: Instant(nanoseconds: try reader.readUInt64()))
      _ = try reader.readRaw(reader.remaining)
    case 2: self = .reply(sentAt: Instant(nanoseconds: try reader.readUInt64()))
    case 3:
      var report = Report()
      (report.syncTime, report.schedulingDelay) = (try span(), try span())
      (report.fastestRoundTrip, report.slowdown) = (try span(), try span() ?? .zero)
      (report.leaderSlowdown, report.relayedSlowdown) = (try span(), try span())
      report.commit = LogIndex(try reader.readUInt64())
      report.isAvoided = try reader.readBool()
      report.link = LinkProblem(text: try reader.readText(limit: 32))
      self = .report(report)
    case let tag: throw .unknown("probe kind", value: UInt64(tag))
    }
  }
}

/// The kernel's counts of the data segments on a node's connections to one peer. They start again
/// with each connection.
package struct SegmentCounts: Hashable, Sendable {
  package var sent: UInt64
  /// The retransmissions that the receiver has not reported as duplicates.
  package var lost: UInt64

  package init(sent: UInt64 = 0, lost: UInt64 = 0) { (self.sent, self.lost) = (sent, lost) }
}
