internal import BinaryCodec
public import RaftTypes

/// A change to the pin of a service address. A pinned address stays on its holder even without a
/// quorum, and does not fail over.
public enum AddressPinChange: Hashable, Sendable {
  /// Pins the address to its current holder.
  case pin
  /// Asks the holder to go back to renewing its lease.
  case unpin
  /// Ends the pin and the assignment, because an operator confirms that this node's host is off.
  case hostIsOff(NodeID)
  /// Ends the pin with this log index, because the host of this assignment no longer has it. Only
  /// the leader proposes this.
  case end(assignment: UInt64, LogIndex)
  /// Replaces the assignment `over` with a pinned one: for the holder's current process, or for a
  /// node with a forced pin. Only the leader proposes this.
  indirect case adopt(over: UInt64?, ServiceAddressOperation.Assignment, isForced: Bool)

  private enum WireTag {
    static let pin: UInt8 = 1
    static let unpin: UInt8 = 2
    static let hostIsOff: UInt8 = 3
    static let end: UInt8 = 4
    static let adopt: UInt8 = 5
    static let adoptWithToken: UInt8 = 6
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .pin: writer.write(WireTag.pin)
    case .unpin: writer.write(WireTag.unpin)
    case .hostIsOff(let node):
      writer.write(WireTag.hostIsOff)
      writer.write(node.number)
    case .end(let assignment, let index):
      writer.write(WireTag.end)
      writer.write(assignment)
      writer.write(index.number)
    case .adopt(let replaced, let next, let isForced):
      writer.write(next.pinToken == nil ? WireTag.adopt : WireTag.adoptWithToken)
      writer.write(optional: replaced) { $0.write($1) }
      next.write(to: &writer)
      writer.write(isForced)
      if let token = next.pinToken { writer.write(token) }
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case WireTag.pin: self = .pin
    case WireTag.unpin: self = .unpin
    case WireTag.hostIsOff: self = .hostIsOff(NodeID(try reader.readUInt64()))
    case WireTag.end:
      self = .end(assignment: try reader.readUInt64(), LogIndex(try reader.readUInt64()))
    case WireTag.adopt, WireTag.adoptWithToken:
      let replaced = try reader.readBool() ? try reader.readUInt64() : nil
      var next = try ServiceAddressOperation.Assignment(from: &reader)
      let isForced = try reader.readBool()
      if code == WireTag.adoptWithToken { next.pinToken = try reader.readUInt64() }
      self = .adopt(over: replaced, next, isForced: isForced)
    default: throw .unknown("change of a pin", value: UInt64(code))
    }
  }
}
