public import BinaryCodec
public import RaftTypes

extension Member {
  /// An upper bound in bytes: the fixed-size fields plus both addresses.
  var encodedSize: Int { 40 + peerAddress.utf8.count + clientAddress.utf8.count }
}

extension MembershipChange: BinaryCoded {
  public var encodedSize: Int {
    switch self {
    case .add(let member), .addLearner(let member), .replace(_, let member):
      16 + member.encodedSize
    case .promote, .demote, .remove: 16
    case .move(let endpoints):
      endpoints.reduce(8) { $0 + 16 + $1.peerAddress.utf8.count + $1.clientAddress.utf8.count }
    }
  }

  public func write(to writer: inout ByteWriter) {
    switch self {
    case .add(let member):
      writer.write(UInt8(1))
      MembershipFormat.write(member, to: &writer)
    case .addLearner(let member):
      writer.write(UInt8(2))
      MembershipFormat.write(member, to: &writer)
    case .promote(let node):
      writer.write(UInt8(3))
      writer.write(node.number)
    case .demote(let node):
      writer.write(UInt8(4))
      writer.write(node.number)
    case .remove(let node):
      writer.write(UInt8(5))
      writer.write(node.number)
    case .replace(let node, let member):
      writer.write(UInt8(6))
      writer.write(node.number)
      MembershipFormat.write(member, to: &writer)
    case .move(let endpoints):
      writer.write(UInt8(7))
      writer.write(UInt32(endpoints.count))
      for endpoint in endpoints {
        writer.write(endpoint.id.number)
        writer.write(text: endpoint.peerAddress)
        writer.write(text: endpoint.clientAddress)
      }
    }
  }

  public init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case 1: self = .add(try MembershipFormat.readMember(from: &reader))
    case 2: self = .addLearner(try MembershipFormat.readMember(from: &reader))
    case 3: self = .promote(NodeID(try reader.readUInt64()))
    case 4: self = .demote(NodeID(try reader.readUInt64()))
    case 5: self = .remove(NodeID(try reader.readUInt64()))
    case 6:
      let node = NodeID(try reader.readUInt64())
      self = .replace(node, with: try MembershipFormat.readMember(from: &reader))
    case 7:
      var endpoints: [MemberEndpoints] = []
      for _ in 0..<(try reader.readCount(limit: Limits.nodes)) {
        endpoints.append(
          MemberEndpoints(
            id: NodeID(try reader.readUInt64()),
            peerAddress: try reader.readText(limit: Limits.text),
            clientAddress: try reader.readText(limit: Limits.text)))
      }
      self = .move(endpoints)
    default: throw .unknown("membership change", value: UInt64(code))
    }
  }
}
