internal import BinaryCodec
public import Determinism
public import NetworkTypes
public import RaftTypes

/// What is done to the table of service addresses. Operators define; the leader says who holds.
public enum ServiceOperation: Hashable, Sendable {
  /// A new address, or a new definition of one that exists. Indirect, because its size would
  /// otherwise be that of every command.
  indirect case define(ServiceAddress)
  /// It goes as soon as nobody holds it any more.
  case remove(IPAddress)
  /// It goes to that node when that can take it.
  case move(IPAddress, to: NodeID)
  /// Addresses leave the node, and none comes to it, until that is taken back.
  case drain(NodeID, Bool)
  /// The leader's own: the node of this hold is to let go.
  case recall(IPAddress, UInt64)
  /// The leader's own: the hold `over` is over for certain, and `next` begins. Nothing happens when
  /// another hold is in force.
  case pass(IPAddress, over: UInt64?, next: Turn?)

  /// Who gets it; see `ServiceHold`.
  public struct Turn: Hashable, Sendable {
    public let node: NodeID
    public let life: UInt64
    public let linger: TimeSpan
    public let reason: ServiceReason

    public init(node: NodeID, life: UInt64, linger: TimeSpan, reason: ServiceReason) {
      self.node = node
      self.life = life
      self.linger = linger
      self.reason = reason
    }
  }
}

extension ServiceOperation {
  private enum Code {
    static let define: UInt8 = 1
    static let remove: UInt8 = 2
    static let move: UInt8 = 3
    static let drain: UInt8 = 4
    static let recall: UInt8 = 5
    static let pass: UInt8 = 6
  }

  var encodedSize: Int {
    if case .define(let service) = self { 1 + service.encodedSize } else { 64 }
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .define(let service):
      writer.write(Code.define)
      service.write(to: &writer)
    case .remove(let address):
      writer.write(Code.remove)
      address.write(to: &writer)
    case .move(let address, let node):
      writer.write(Code.move)
      address.write(to: &writer)
      writer.write(node.number)
    case .drain(let node, let isDrained):
      writer.write(Code.drain)
      writer.write(node.number)
      writer.write(isDrained)
    case .recall(let address, let number):
      writer.write(Code.recall)
      address.write(to: &writer)
      writer.write(number)
    case .pass(let address, let over, let next):
      writer.write(Code.pass)
      address.write(to: &writer)
      writer.write(optional: over) { $0.write($1) }
      writer.write(optional: next) {
        $0.write($1.node.number)
        $0.write($1.life)
        $0.write($1.linger.nanoseconds)
        $1.reason.write(to: &$0)
      }
    }
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    let code = try reader.readUInt8()
    switch code {
    case Code.define: self = .define(try ServiceAddress(from: &reader))
    case Code.remove: self = .remove(try IPAddress(from: &reader))
    case Code.move:
      let address = try IPAddress(from: &reader)
      self = .move(address, to: NodeID(try reader.readUInt64()))
    case Code.drain:
      let node = NodeID(try reader.readUInt64())
      self = .drain(node, try reader.readBool())
    case Code.recall:
      let address = try IPAddress(from: &reader)
      self = .recall(address, try reader.readUInt64())
    case Code.pass:
      let address = try IPAddress(from: &reader)
      let over = try reader.readBool() ? try reader.readUInt64() : nil
      self = .pass(address, over: over, next: try reader.readBool() ? try Turn(from: &reader) : nil)
    default: throw .unknown("operation on an address", value: UInt64(code))
    }
  }
}

extension ServiceOperation.Turn {
  fileprivate init(from reader: inout ByteReader) throws(DecodingFault) {
    let node = NodeID(try reader.readUInt64())
    let life = try reader.readUInt64()
    let linger = try TimeSpan(lingerFrom: &reader)
    self.init(node: node, life: life, linger: linger, reason: try ServiceReason(from: &reader))
  }
}
