package import BinaryCodec

/// Splits a byte stream into frames, regardless of chunk boundaries.
///
/// Each byte is copied once into a buffer shared by the chunk's frames; bytes of an incomplete
/// frame are copied once more. At most one incomplete frame and one chunk are buffered. After an
/// error the frame boundaries are lost, so every later call throws the same error.
package struct FrameDecoder: Sendable {
  /// The maximum frame body size in bytes. Kept small until the handshake completes.
  package var limit: Int
  private var pending: [UInt8] = []
  private var position = 0
  private var failure: PeerError?

  package init(limit: Int) { self.limit = limit }

  /// The number of buffered bytes not yet returned as frames.
  package var pendingBytes: Int { pending.count - position }

  /// Appends the next chunk of the stream.
  package mutating func feed(_ chunk: UnsafeRawBufferPointer) {
    guard failure == nil else { return }
    if position == pending.count {
      // Allocate a new buffer, because decoded frames may still reference the old one. Size it
      // exactly, so that frames do not retain unused memory.
      pending = [UInt8](chunk)
      position = 0
      return
    }
    if position > 0 || pending.capacity < pending.count + chunk.count {
      var block: [UInt8] = []
      block.reserveCapacity(max(pendingBytes + chunk.count, announcedSize))
      block.append(contentsOf: pending[position...])
      pending = block
      position = 0
    }
    pending.append(contentsOf: chunk)
  }

  /// Appends the next chunk of the stream.
  package mutating func feed(_ chunk: Bytes) { chunk.withUnsafeBytes { feed($0) } }

  /// The next whole frame, nil when more bytes are needed.
  package mutating func next() throws(PeerError) -> RawFrame? {
    if let failure { throw failure }
    do throws(PeerError) { return try decodeFrame() } catch {
      failure = error
      pending = []
      position = 0
      throw error
    }
  }

  private mutating func decodeFrame() throws(PeerError) -> RawFrame? {
    guard pendingBytes >= FrameFormat.headerSize else { return nil }
    let (header, kind) = try readHeader()
    let start = position + FrameFormat.headerSize
    guard pending.count - start >= header.length else { return nil }
    let body = pending[start..<start + header.length]
    guard Checksum.crc32c(body) == header.bodyChecksum else { throw .damagedBody(kind) }
    position = body.endIndex
    return RawFrame(kind: kind, body: body)
  }

  private struct Header {
    let length: Int
    let version: UInt8
    let kind: UInt8
    let reserved: UInt16
    let bodyChecksum: UInt32
    let checksum: UInt32

    init(_ bytes: Bytes) throws(BinaryDecodingError) {
      var reader = ByteReader(bytes)
      length = Int(try reader.readUInt32())
      version = try reader.readUInt8()
      kind = try reader.readUInt8()
      reserved = try reader.readUInt16()
      bodyChecksum = try reader.readUInt32()
      checksum = try reader.readUInt32()
    }
  }

  // Decodes and validates the frame header. The checksum is verified first, because the other
  // fields cannot be trusted without it.
  private func readHeader() throws(PeerError) -> (Header, FrameKind) {
    let bytes = pending[position..<position + FrameFormat.headerSize]
    guard let header = try? Header(bytes), header.checksum == Checksum.crc32c(bytes.prefix(12))
    else { throw .damagedHeader }
    guard header.version == FrameFormat.version else { throw .unknownVersion(header.version) }
    guard let kind = FrameKind(rawValue: header.kind) else { throw .unknownKind(header.kind) }
    guard header.reserved == 0 else { throw .reservedBits(header.reserved) }
    guard header.length <= limit else { throw .oversized(length: header.length, limit: limit) }
    return (header, kind)
  }

  // The total size of the partly received frame according to its header, if that header is valid.
  // Used to allocate the frame's buffer only once.
  private var announcedSize: Int {
    guard pendingBytes >= FrameFormat.headerSize, let (header, _) = try? readHeader() else {
      return 0
    }
    return FrameFormat.headerSize + header.length
  }
}
