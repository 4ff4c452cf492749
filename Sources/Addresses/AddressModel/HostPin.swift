internal import BinaryCodec

/// Whether a host keeps a service address or its unit without a lease.
package enum HostPin: Hashable, Sendable {
  /// vipguard or the unit's supervisor has not responded.
  case unknown
  /// Nothing on the host outlives a lease.
  case absent
  case present(Record)

  package struct Record: Hashable, Sendable {
    /// The assignment. For a forced pin, the end of the node's log at the time.
    package var number: UInt64
    /// Whether the pin was made without a quorum, and the cluster has not adopted it yet.
    package var isForced: Bool
    /// Whether both the address and its unit are pinned.
    package var isComplete: Bool
    /// The fencing token of a forced pin, from feature level 7.
    package var token: UInt64?

    package init(
      number: UInt64, isForced: Bool = false, isComplete: Bool = true, token: UInt64? = nil
    ) {
      (self.number, self.isForced, self.isComplete) = (number, isForced, isComplete)
      self.token = token
    }
  }

  package var record: Record? { if case .present(let record) = self { record } else { nil } }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .unknown: writer.write(UInt8(0))
    case .absent: writer.write(UInt8(1))
    case .present(let record):
      writer.write(UInt8(record.token == nil ? 2 : 3))
      writer.write(record.number)
      writer.write(record.isForced)
      writer.write(record.isComplete)
      if let token = record.token { writer.write(token) }
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case 0: self = .unknown
    case 1: self = .absent
    case 2, 3:
      self = .present(
        Record(
          number: try reader.readUInt64(), isForced: try reader.readBool(),
          isComplete: try reader.readBool(), token: code == 3 ? try reader.readUInt64() : nil))
    default: throw .unknown("state of a pin", value: UInt64(code))
    }
  }
}
