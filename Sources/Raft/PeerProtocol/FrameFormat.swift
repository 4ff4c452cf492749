package import BinaryCodec
internal import ClientProtocol
internal import EntryFormat
internal import RaftTypes

/// The frame type on the wire. `response` is the handshake response, `chunkRequest` and
/// `chunkReply` carry snapshot repair chunks, and `lastWord` is a `SignedAddressReleaseNotice`.
package enum FrameKind: UInt8, Sendable, CaseIterable {
  case hello = 1
  case response = 2
  case raft = 3
  case forward = 4
  case forwardReply = 5
  case statusRequest = 6
  case statusReply = 7
  case chunkRequest = 8
  case chunkReply = 9
  case addressReleased = 10
  case flows = 11
  case holdReleased = 32
  case lastWord = 33
  case balancer = 34
  case probe = 35
  case path = 36
}

/// The framing of messages on a peer connection.
///
/// ```
/// length u32 | version u8 | kind u8 | zero u16 | crc32c of body u32 | crc32c of header u32 | body
/// ```
/// Integers are little-endian. `length` is the size of the body, and the header checksum covers the
/// preceding 12 bytes. Without that checksum, a corrupt length would make the receiver wait for
/// bytes that never arrive. See docs/internals/WIRE-FORMAT.md.
package enum FrameFormat {
  /// Bytes before the body.
  package static let headerSize = 16
  /// The version of the frame layout. It does not determine which messages a frame may contain; the
  /// cluster's feature level does.
  package static let version: UInt8 = 1

  /// Appends one frame. The `body` closure writes its content.
  /// - Precondition: The content is at most `Limits.frameBody` bytes.
  static func write(
    _ kind: FrameKind, to writer: inout ByteWriter, body: (inout ByteWriter) -> Void
  ) {
    let start = writer.count
    writer.write(UInt32(0))
    writer.write(version)
    writer.write(kind.rawValue)
    writer.write(UInt16(0))
    writer.write(UInt64(0))
    body(&writer)
    let length = writer.count - start - headerSize
    precondition(length <= Limits.frameBody, "FrameFormat: a \(kind) body of \(length) bytes")
    writer.patch(UInt32(length), at: start)
    writer.patch(
      checksum(of: start + headerSize..<writer.count, in: writer), at: start + 8)
    writer.patch(checksum(of: start..<start + 12, in: writer), at: start + 12)
  }

  // Computes the checksum through a pointer. A slice would share the writer's array, so the next
  // `patch` would trigger a copy-on-write copy.
  private static func checksum(of range: Range<Int>, in writer: ByteWriter) -> UInt32 {
    writer.bytes.withUnsafeBytes { Checksum.crc32c(UnsafeRawBufferPointer(rebasing: $0[range])) }
  }
}

/// A frame with verified checksums and an undecoded body.
package struct RawFrame: Equatable, Sendable {
  package let kind: FrameKind
  package let body: Bytes

  package init(kind: FrameKind, body: Bytes) {
    self.kind = kind
    self.body = body
  }
}

extension PeerFrame {
  /// Appends the encoded frame to `writer`.
  /// - Precondition: `estimatedSize` is at most `Limits.frameBody`. `Outbox` rejects oversized
  ///   frames.
  package func write(to writer: inout ByteWriter) {
    switch self {
    case .raft(let envelope):
      FrameFormat.write(.raft, to: &writer) { MessageFormat.write(envelope, to: &$0) }
    case .forward(let call): Self.write(call, .forward, to: &writer)
    case .forwardReply(let call): Self.write(call, .forwardReply, to: &writer)
    case .statusRequest(let call): Self.write(call, .statusRequest, to: &writer)
    case .statusReply(let call): Self.write(call, .statusReply, to: &writer)
    case .chunkRequest(let request):
      FrameFormat.write(.chunkRequest, to: &writer) { request.write(to: &$0) }
    case .chunkReply(let chunk):
      FrameFormat.write(.chunkReply, to: &writer) { chunk.write(to: &$0) }
    case .addressReleased(let term):
      FrameFormat.write(.addressReleased, to: &writer) { $0.write(term.number) }
    case .assignmentReleased(let number):
      FrameFormat.write(.holdReleased, to: &writer) { $0.write(number) }
    case .balancer(let update): FrameFormat.write(.balancer, to: &writer) { update.write(to: &$0) }
    case .probe(let probe): FrameFormat.write(.probe, to: &writer) { probe.write(to: &$0) }
    case .path(let report): FrameFormat.write(.path, to: &writer) { report.write(to: &$0) }
    case .flows(let update): FrameFormat.write(.flows, to: &writer) { update.write(to: &$0) }
    }
  }

  private static func write(_ call: PeerRPCMessage, _ kind: FrameKind, to writer: inout ByteWriter)
  {
    FrameFormat.write(kind, to: &writer) {
      $0.write(call.id)
      $0.write(raw: call.bytes)
    }
  }

  /// Decodes `raw`, sharing its buffer.
  package init(_ raw: RawFrame) throws(PeerError) {
    switch raw.kind {
    case .hello, .response, .lastWord: throw .unexpected(raw.kind)
    case .raft:
      do { self = .raft(try MessageFormat.read(raw.body)) } catch {
        throw .malformed(.raft, error)
      }
    case .forward: self = .forward(try Self.call(raw))
    case .forwardReply: self = .forwardReply(try Self.call(raw))
    case .statusRequest: self = .statusRequest(try Self.call(raw))
    case .statusReply: self = .statusReply(try Self.call(raw))
    case .chunkRequest, .chunkReply: self = try Self.chunk(raw)
    case .addressReleased: self = .addressReleased(try Self.term(raw))
    case .holdReleased: self = .assignmentReleased(try Self.term(raw).number)
    case .flows: self = .flows(try Self.read(raw, VIPConnectionUpdate.init(from:)))
    case .path: self = .path(try Self.read(raw, PathReport.init(from:)))
    case .balancer: self = .balancer(try Self.read(raw, BalancerUpdate.init(from:)))
    case .probe: self = .probe(try Self.read(raw, PeerProbe.init(from:)))
    }
  }

  private static func term(_ raw: RawFrame) throws(PeerError) -> Term {
    var reader = ByteReader(raw.body)
    do {
      let term = Term(try reader.readUInt64())
      try reader.finish()
      return term
    } catch {
      throw .malformed(raw.kind, error)
    }
  }

  private static func read<Update>(
    _ raw: RawFrame, _ decode: (inout ByteReader) throws(BinaryDecodingError) -> Update
  ) throws(PeerError) -> Update {
    var reader = ByteReader(raw.body)
    do {
      let update = try decode(&reader)
      try reader.finish()
      return update
    } catch {
      throw .malformed(raw.kind, error)
    }
  }

  private static func chunk(_ raw: RawFrame) throws(PeerError) -> PeerFrame {
    var reader = ByteReader(raw.body)
    do {
      let frame: PeerFrame =
        raw.kind == .chunkRequest
        ? .chunkRequest(try SnapshotChunkRequest(from: &reader))
        : .chunkReply(try SnapshotRepairChunk(from: &reader))
      try reader.finish()
      return frame
    } catch {
      throw .malformed(raw.kind, error)
    }
  }

  private static func call(_ raw: RawFrame) throws(PeerError) -> PeerRPCMessage {
    var reader = ByteReader(raw.body)
    do {
      let id = try reader.readUInt64()
      return PeerRPCMessage(id: id, bytes: try reader.readRaw(reader.remaining))
    } catch {
      throw .malformed(raw.kind, error)
    }
  }

  /// Bytes that `write` will append; exact except for memberships, balancer updates, probes and
  /// paths.
  package var estimatedSize: Int {
    switch self {
    case .forward(let call), .forwardReply(let call), .statusRequest(let call),
      .statusReply(let call):
      return FrameFormat.headerSize + 8 + call.bytes.count
    case .addressReleased, .assignmentReleased: return FrameFormat.headerSize + 8
    case .flows(let update): return FrameFormat.headerSize + update.size
    case .balancer(let update): return FrameFormat.headerSize + update.encodedSize
    case .path(let report): return FrameFormat.headerSize + report.encodedSize
    case .probe(let probe): return FrameFormat.headerSize + probe.encodedSize
    case .chunkRequest: return FrameFormat.headerSize + SnapshotChunkRequest.size
    case .chunkReply(let chunk):
      return FrameFormat.headerSize + SnapshotChunkRequest.size + chunk.bytes.count
    case .raft(let envelope): return FrameFormat.headerSize + MessageFormat.size(of: envelope)
    }
  }
}
