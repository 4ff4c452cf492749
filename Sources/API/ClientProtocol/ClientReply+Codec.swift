package import BinaryCodec
internal import RaftTypes

extension ClientReply: BinaryCoded {
  private enum WireTag {
    static let written: UInt8 = 1
    static let range: UInt8 = 2
    static let transferred: UInt8 = 3
    static let snapshotTaken: UInt8 = 4
    static let status: UInt8 = 5
    static let failed: UInt8 = 6
    static let membership: UInt8 = 7
    static let levelRaised: UInt8 = 8
    static let watching: UInt8 = 9
    static let changes: UInt8 = 10
    static let progress: UInt8 = 11
    static let stateQueryResult: UInt8 = 12
    static let serviceAddresses: UInt8 = 32
  }

  package var encodedSize: Int {
    switch body {
    case .written(let result): 33 + result.encodedSize
    case .range(let result): 33 + result.encodedSize
    case .transferred, .snapshotTaken, .levelRaised, .watching, .progress: 57
    case .found(let queryResult): 33 + queryResult.encodedSize
    case .services: 1024
    case .changes(let revisions): 33 + revisions.encodedSize
    case .status(let status): 33 + status.encodedSize
    case .membership(let view): 33 + view.encodedSize
    case .failed(let error): 33 + error.encodedSize
    }
  }

  package func write(to writer: inout ByteWriter) {
    writer.write(header.node.number)
    writer.write(header.term.number)
    writer.write(header.index.number)
    writer.write(header.revision.number)
    switch body {
    case .written(let result):
      writer.write(WireTag.written)
      result.write(to: &writer)
    case .range(let result):
      writer.write(WireTag.range)
      result.write(to: &writer)
    case .transferred(let node):
      writer.write(WireTag.transferred)
      writer.write(node.number)
    case .snapshotTaken(let position, let bytes):
      writer.write(WireTag.snapshotTaken)
      writer.write(position.term.number)
      writer.write(position.index.number)
      writer.write(bytes)
    case .status(let status):
      writer.write(WireTag.status)
      status.write(to: &writer)
    case .membership(let view):
      writer.write(WireTag.membership)
      view.write(to: &writer)
    case .found(let queryResult):
      writer.write(WireTag.stateQueryResult)
      queryResult.write(to: &writer)
    case .services(let response):
      writer.write(WireTag.serviceAddresses)
      response.write(to: &writer)
    case .watching(let revision):
      writer.write(WireTag.watching)
      writer.write(revision.number)
    case .changes(let revisions):
      writer.write(WireTag.changes)
      revisions.write(to: &writer)
    case .progress(let revision):
      writer.write(WireTag.progress)
      writer.write(revision.number)
    case .levelRaised(let level):
      writer.write(WireTag.levelRaised)
      writer.write(level.number)
    case .failed(let error):
      writer.write(WireTag.failed)
      error.write(to: &writer)
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let header = ReplyHeader(
      node: NodeID(try reader.readUInt64()), term: Term(try reader.readUInt64()),
      index: LogIndex(try reader.readUInt64()), revision: Revision(try reader.readUInt64()))
    self.init(header: header, body: try Self.readBody(from: &reader))
  }

  private static func readBody(from reader: inout ByteReader) throws(BinaryDecodingError) -> Body {
    let code = try reader.readUInt8()
    switch code {
    case WireTag.written: return .written(try CommandResult(from: &reader))
    case WireTag.range: return .range(try RangeResult(from: &reader))
    case WireTag.transferred: return .transferred(to: NodeID(try reader.readUInt64()))
    case WireTag.snapshotTaken:
      let position = LogPosition(
        term: Term(try reader.readUInt64()), index: LogIndex(try reader.readUInt64()))
      return .snapshotTaken(position, bytes: try reader.readUInt64())
    case WireTag.status: return .status(try ClusterStatus(from: &reader))
    case WireTag.membership: return .membership(try MembershipView(from: &reader))
    case WireTag.stateQueryResult: return .found(try StateQueryResult(from: &reader))
    case WireTag.watching: return .watching(from: Revision(try reader.readUInt64()))
    case WireTag.changes: return .changes(try [RevisionEvents](from: &reader))
    case WireTag.progress: return .progress(Revision(try reader.readUInt64()))
    case WireTag.levelRaised: return .levelRaised(FeatureLevel(try reader.readUInt8()))
    case WireTag.failed: return .failed(try ClientError(from: &reader))
    case WireTag.serviceAddresses: return .services(try ServiceAddressResponse(from: &reader))
    default: throw .unknown("reply", value: UInt64(code))
    }
  }
}
