internal import BinaryCodec
package import RaftTypes

/// Describes a pin, with which a host keeps an address and its unit without lease renewals.
package struct GuardPin: Hashable, Sendable {
  package struct Unit: Hashable, Sendable {
    package let name: String
    package let stopSeconds: UInt8

    package init(_ name: String, stopSeconds: UInt8) {
      (self.name, self.stopSeconds) = (name, stopSeconds)
    }
  }

  package let term: Term
  /// Whether the pin was made without a quorum, and the cluster has not adopted it.
  package let isForced: Bool
  /// Tells a restarted kvnode which unit to look for, while its address table may be outdated.
  package let unit: Unit?

  package init(_ term: Term, isForced: Bool = false, unit: Unit? = nil) {
    (self.term, self.isForced, self.unit) = (term, isForced, unit)
  }

  func write(to writer: inout ByteWriter) {
    writer.write(term.number)
    writer.write(isForced)
    writer.write(optional: unit) {
      $0.write(text: $1.name)
      $0.write($1.stopSeconds)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    (term, isForced) = (try reader.readTerm(), try reader.readBool())
    unit =
      try reader.readBool()
      ? Unit(reader.readText(limit: Limits.textBytes), stopSeconds: reader.readUInt8()) : nil
  }
}
