package import BinaryCodec
internal import EntryFormat
internal import RaftTypes

/// The encoding of handshake frames. Later versions may only append fields, and unknown trailing
/// bytes are skipped, so that any two builds can at least exchange a rejection.
extension Handshake {
  /// The handshake's magic number: the ASCII bytes "QUOINPR" followed by 0x01, as a little-endian
  /// integer.
  static let magic: UInt64 = 0x0152_504e_494f_5551

  package static func write(_ hello: Hello, to writer: inout ByteWriter) {
    FrameFormat.write(.hello, to: &writer) {
      $0.write(magic)
      write(hello.levels, to: &$0)
      $0.write(hello.channel.rawValue)
      write(hello.identity, to: &$0)
      $0.write(hello.expects.number)
      $0.write(hello.configuration.number)
      $0.write(text: hello.address)
      write(process: hello.identity, to: &$0)
    }
  }

  package static func write(_ response: Response, to writer: inout ByteWriter) {
    FrameFormat.write(.response, to: &writer) {
      $0.write(magic)
      switch response {
      case .welcome(let level, let identity):
        $0.write(UInt8(0))
        $0.write(level.number)
        write(identity, to: &$0)
        write(process: identity, to: &$0)
      case .refused(let rejection): write(rejection, to: &$0)
      }
    }
  }

  /// - Throws: `.unexpected` for another frame kind, `.malformed` for an invalid body.
  package static func hello(_ raw: RawFrame) throws(PeerError) -> Hello {
    guard raw.kind == .hello else { throw .unexpected(raw.kind) }
    do { return try readHello(raw.body) } catch { throw .malformed(.hello, error) }
  }

  /// - Throws: `.unexpected` for another frame kind, `.malformed` for an invalid body.
  package static func response(_ raw: RawFrame) throws(PeerError) -> Response {
    guard raw.kind == .response else { throw .unexpected(raw.kind) }
    do { return try readResponse(raw.body) } catch { throw .malformed(.response, error) }
  }

  private static func readHello(_ body: Bytes) throws(BinaryDecodingError) -> Hello {
    var reader = ByteReader(body)
    try readMagic(from: &reader)
    let levels = try readLevels(from: &reader)
    let code = try reader.readUInt8()
    guard let channel = PeerChannelKind(rawValue: code) else {
      throw .unknown("channel", value: UInt64(code))
    }
    let identity = try readIdentity(from: &reader)
    let expects = NodeID(try reader.readUInt64())
    let configuration = LogIndex(try reader.readUInt64())
    let address = try reader.readText(limit: Limits.address)
    return Hello(
      levels: levels, identity: identity.with(processID: try readProcess(from: &reader)),
      expects: expects, channel: channel, configuration: configuration, address: address)
  }

  private static func readResponse(_ body: Bytes) throws(BinaryDecodingError) -> Response {
    var reader = ByteReader(body)
    try readMagic(from: &reader)
    let code = try reader.readUInt8()
    switch code {
    case 0:
      let level = FeatureLevel(try reader.readUInt8())
      let identity = try readIdentity(from: &reader)
      return .welcome(level, identity.with(processID: try readProcess(from: &reader)))
    case 1: return .refused(.otherCluster(try MembershipFormat.readCluster(from: &reader)))
    case 2: return .refused(.otherEpoch(try MembershipFormat.readCluster(from: &reader)))
    case 3: return .refused(.wrongNode(NodeID(try reader.readUInt64())))
    case 4: return .refused(.duplicateNode(NodeID(try reader.readUInt64())))
    case 5: return .refused(.unknownLevel(try readLevels(from: &reader)))
    case 6: return .refused(.unknownMember(NodeID(try reader.readUInt64())))
    case 7: return .refused(.replacedDisk(DiskIncarnation(try reader.readUInt64())))
    default: throw .unknown("answer", value: UInt64(code))
    }
  }

  private static func write(_ rejection: Rejection, to writer: inout ByteWriter) {
    switch rejection {
    case .otherCluster(let cluster):
      writer.write(UInt8(1))
      MembershipFormat.write(cluster, to: &writer)
    case .otherEpoch(let cluster):
      writer.write(UInt8(2))
      MembershipFormat.write(cluster, to: &writer)
    case .wrongNode(let node):
      writer.write(UInt8(3))
      writer.write(node.number)
    case .duplicateNode(let node):
      writer.write(UInt8(4))
      writer.write(node.number)
    case .unknownLevel(let levels):
      writer.write(UInt8(5))
      write(levels, to: &writer)
    case .unknownMember(let node):
      writer.write(UInt8(6))
      writer.write(node.number)
    case .replacedDisk(let disk):
      writer.write(UInt8(7))
      writer.write(disk.number)
    }
  }

  private static func write(_ identity: Identity, to writer: inout ByteWriter) {
    writer.write(optional: identity.cluster) { MembershipFormat.write($1, to: &$0) }
    writer.write(identity.node.number)
    writer.write(identity.incarnation.number)
  }

  private static func readIdentity(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> Identity {
    let cluster: ClusterID? = try reader.readOptional {
      (inner: inout ByteReader) throws(BinaryDecodingError) in
      try MembershipFormat.readCluster(from: &inner)
    }
    return Identity(
      cluster: cluster, node: NodeID(try reader.readUInt64()),
      incarnation: DiskIncarnation(try reader.readUInt64()))
  }

  // The process ID is optional, so it must be the last field.
  private static func write(process identity: Identity, to writer: inout ByteWriter) {
    if let process = identity.process { writer.write(process) }
  }

  private static func readProcess(from reader: inout ByteReader) throws(BinaryDecodingError)
    -> UInt64?
  {
    reader.remaining == 0 ? nil : try reader.readUInt64()
  }

  private static func write(_ levels: ClosedRange<FeatureLevel>, to writer: inout ByteWriter) {
    writer.write(levels.lowerBound.number)
    writer.write(levels.upperBound.number)
  }

  private static func readLevels(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> ClosedRange<FeatureLevel> {
    let low = FeatureLevel(try reader.readUInt8())
    let high = FeatureLevel(try reader.readUInt8())
    guard low <= high else { throw .inconsistent("\(low) to \(high)") }
    return low...high
  }

  private static func readMagic(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let word = try reader.readUInt64()
    guard word == magic else { throw .unknown("magic", value: word) }
  }
}
