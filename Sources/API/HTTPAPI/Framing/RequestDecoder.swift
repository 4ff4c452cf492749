internal import BinaryCodec
internal import NIOCore

/// An HTTP/1.1 request parser that is as strict as RFC 9112 allows.
///
/// Request smuggling exploits parsers that frame the same bytes differently, so nothing is
/// repaired: a line must end with CRLF, a field must begin with its name, and a body must have
/// exactly one length.
///
/// The decoder has no buffer of its own. `next` consumes complete lines and available body bytes,
/// and leaves an incomplete line for the next call, which resumes scanning where this one stopped.
struct RequestDecoder {
  enum Event {
    case head(RequestHead)
    case part(ByteBuffer)
    case end
  }

  private enum ParsingState {
    case requestLine, fields
    /// Reading a fixed-length body, with this many bytes remaining.
    case sized(Int)
    case chunkSize, chunk(Int), chunkEnd, trailer
    case done
  }

  private let limits: Limits
  private var stage = ParsingState.requestLine
  private var head: RequestHead?
  /// The number of bytes of the incomplete line already scanned for a line ending.
  private var scannedBytes = 0
  /// The size of the head or trailer read so far.
  private(set) var headerBytes = 0
  private var fieldCount = 0

  init(_ limits: Limits) { self.limits = limits }

  /// Returns the next event, or nil if more input is needed. The decoder must not be used after an
  /// error.
  mutating func next(_ buffer: inout ByteBuffer) throws(FramingError) -> Event? {
    while true {
      switch stage {
      case .requestLine: guard try readRequestLine(&buffer) else { return nil }
      case .fields:
        guard let isLast = try readField(&buffer) else { return nil }
        if isLast, let head = head.take() {
          stage = Self.body(of: head)
          return .head(head)
        }
      case .sized(let remaining):
        guard let part = Self.part(of: remaining, &buffer) else { return nil }
        stage = remaining == part.readableBytes ? .done : .sized(remaining - part.readableBytes)
        return .part(part)
      case .chunkSize: guard try readChunkSize(&buffer) else { return nil }
      case .chunk(let remaining):
        guard let part = Self.part(of: remaining, &buffer) else { return nil }
        stage = remaining == part.readableBytes ? .chunkEnd : .chunk(remaining - part.readableBytes)
        return .part(part)
      case .chunkEnd:
        guard buffer.readableBytes >= 2 else { return nil }
        guard buffer.readInteger(as: UInt16.self) == 0x0d0a else {
          throw .malformed("a chunk is longer than its declared size")
        }
        stage = .chunkSize
      case .trailer:
        guard let isLast = try readField(&buffer) else { return nil }
        if isLast { stage = .done }
      case .done:
        stage = .requestLine
        return .end
      }
    }
  }

  private static func body(of head: RequestHead) -> ParsingState {
    if head.fields.isChunked { return .chunkSize }
    guard let length = head.fields.contentLength, length > 0 else { return .done }
    return .sized(length)
  }

  private static func part(of remaining: Int, _ buffer: inout ByteBuffer) -> ByteBuffer? {
    guard buffer.readableBytes > 0 else { return nil }
    return buffer.readSlice(length: min(remaining, buffer.readableBytes))
  }

  private mutating func readRequestLine(_ buffer: inout ByteBuffer) throws(FramingError) -> Bool {
    guard let count = try lineEnd(in: buffer) else {
      // Reject non-HTTP input immediately instead of waiting for a line ending.
      if let first = buffer.getInteger(at: buffer.readerIndex, as: UInt8.self),
        !first.isTokenByte, first != 0x0d
      {
        throw .malformed("a request must begin with its method")
      }
      return false
    }
    if count > 0 {
      head = try RequestHead(line: buffer.readableBytesUInt8Span.extracting(0..<count))
      fieldCount = 0
      stage = .fields
    }
    // An empty line before a request is skipped (RFC 9112, section 2.2).
    buffer.moveReaderIndex(forwardBy: count + 2)
    return true
  }

  /// Consumes one header or trailer line. Returns true for the terminating empty line, or nil if
  /// more input is needed.
  private mutating func readField(_ buffer: inout ByteBuffer) throws(FramingError) -> Bool? {
    guard let count = try lineEnd(in: buffer) else { return nil }
    guard count > 0 else {
      buffer.moveReaderIndex(forwardBy: 2)
      headerBytes = 0
      if case .fields = stage { try head?.checkFraming() }
      return true
    }
    fieldCount += 1
    guard fieldCount <= limits.headerCount else { throw .headTooLarge }
    try read(buffer.readableBytesUInt8Span.extracting(0..<count))
    buffer.moveReaderIndex(forwardBy: count + 2)
    return false
  }

  private mutating func read(_ line: Span<UInt8>) throws(FramingError) {
    switch stage {
    case .fields: try head?.fields.read(line)
    case .trailer:
      // The fields of a trailer are not used, but they must be well formed.
      var ignored = RequestHeaders()
      try ignored.read(line)
    case .requestLine, .sized, .chunkSize, .chunk, .chunkEnd, .done:
      preconditionFailure("RequestDecoder: no fields in \(stage)")
    }
  }

  private mutating func readChunkSize(_ buffer: inout ByteBuffer) throws(FramingError) -> Bool {
    guard let count = try lineEnd(in: buffer) else { return false }
    headerBytes = 0
    fieldCount = 0
    let size = try Self.chunkSize(buffer.readableBytesUInt8Span.extracting(0..<count))
    buffer.moveReaderIndex(forwardBy: count + 2)
    stage = size == 0 ? .trailer : .chunk(size)
    return true
  }

  /// Reads `chunk-size [ chunk-ext ]` (RFC 9112, section 7.1).
  private static func chunkSize(_ line: Span<UInt8>) throws(FramingError) -> Int {
    let end = line.firstIndex(of: UInt8(ascii: ";")) ?? line.count
    let digits = line.trimmed(0..<end)
    // Fifteen hex digits are enough for any body and cannot overflow an Int.
    guard digits.lowerBound == 0, 1...15 ~= digits.count else {
      throw .malformed("a chunk's size is missing or too long, or has leading whitespace")
    }
    var size = 0
    for i in digits {
      guard let digit = line[i].hexDigit else { throw .malformed("a chunk's size is not a number") }
      size = size << 4 | Int(digit)
    }
    for i in end..<line.count where !line[i].isFieldByte {
      throw .malformed("a chunk's extension contains a control character")
    }
    return size
  }

  /// Returns the length of the buffer's first line without its CRLF, or nil if the line is
  /// incomplete.
  private mutating func lineEnd(in buffer: ByteBuffer) throws(FramingError) -> Int? {
    let bytes = buffer.readableBytesUInt8Span
    let end = bytes.firstIndex(of: 0x0a, from: scannedBytes)
    let length = end.map { $0 + 1 } ?? bytes.count
    guard length <= limits.headerFieldBytes, headerBytes + length <= limits.headerBytes else {
      throw .headTooLarge
    }
    guard let end else {
      scannedBytes = length
      return nil
    }
    guard end > 0, bytes[end - 1] == 0x0d else {
      throw .malformed("a line ends without a CR; HTTP lines must end with CRLF")
    }
    scannedBytes = 0
    headerBytes += length
    return end - 1
  }
}

/// An error in HTTP message framing. The start of the next request cannot be determined afterward,
/// so the connection gets one more response and is closed.
enum FramingError: Error {
  /// A violation of RFC 9112, with a description.
  case malformed(String)
  /// The request head exceeds the size or field count limit.
  case headTooLarge
  /// A transfer coding other than a single `chunked` (RFC 9112, section 6.1).
  case unsupportedTransferCoding
}
