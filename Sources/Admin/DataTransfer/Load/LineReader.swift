internal import AdminSupport
internal import BinaryCodec
internal import Glibc

/// Splits an input into lines and tracks the read position. Line length is limited, so that a file
/// without line breaks cannot exhaust memory.
struct LineReader: ~Copyable {
  enum LineEnding { case lineFeed, crlf, carriageReturn, none }

  private static let lineFeed = UInt8(ascii: "\n")
  private static let carriageReturn = UInt8(ascii: "\r")

  private var input: TextFileReader
  private var buffer: Bytes = []
  private var isAtEnd = false
  /// Whether lines end in a bare CR, as on classic Mac OS. Nil until the first line ending is
  /// found.
  private var usesCarriageReturns: Bool?
  /// The number of bytes consumed, which is the offset of the next line.
  private(set) var bytes: UInt64 = 0
  private(set) var checksum: UInt32 = 0
  private(set) var lines = 0
  /// The ending of the line that `next` last returned.
  private(set) var end = LineEnding.none

  init(_ input: consuming TextFileReader) { self.input = input }

  var name: String { input.name }
  var size: Int? { input.size }
  var isRewindable: Bool { input.isSeekable }
  var isVerbatim: Bool { input.isVerbatim }
  var needsUTF8Validation: Bool { input.needsUTF8Validation }

  /// Returns to the first line. Requires `isRewindable`.
  mutating func rewind() throws(CommandFailure) {
    try input.rewind()
    buffer = []
    isAtEnd = false
    usesCarriageReturns = nil
    bytes = 0
    checksum = 0
    lines = 0
  }

  /// Returns the buffered input without consuming it. Empty only at the end of the input.
  mutating func peek() throws(CommandFailure) -> Bytes {
    if buffer.isEmpty, !isAtEnd {
      buffer = try input.read()[...]
      isAtEnd = buffer.isEmpty
    }
    return buffer
  }

  /// Returns the next line without its line ending, or nil at the end of the input.
  mutating func next() throws(CommandFailure) -> Bytes? {
    var searched = buffer.startIndex
    while true {
      let terminator = usesCarriageReturns == true ? Self.carriageReturn : Self.lineFeed
      if let end = buffer[searched...].indexOfByte(of: terminator) {
        usesCarriageReturns = usesCarriageReturns ?? false
        return take(end)
      }
      if isAtEnd || buffer.count > Limits.lineBytes {
        // A bare CR ends lines only if no LF was found at all. Otherwise it is part of the line.
        if usesCarriageReturns == nil, buffer.indexOfByte(of: Self.carriageReturn) != nil {
          usesCarriageReturns = true
          searched = buffer.startIndex
          continue
        }
        guard isAtEnd else { throw tooLong }
        return buffer.isEmpty ? nil : take(nil)
      }
      let searchedBytes = buffer.count
      let chunk = try input.read()
      isAtEnd = chunk.isEmpty
      buffer = buffer.isEmpty ? chunk[...] : Array(buffer)[...] + chunk
      searched = buffer.startIndex + searchedBytes
    }
  }

  /// Returns the buffered input up to and including the next `delimiter`, or all of it if there is
  /// no delimiter. Returns nil at the end of the input.
  ///
  /// Used for formats with unbounded line lengths. Sets `lines` to the number of the line on which
  /// the chunk ends.
  mutating func nextChunk(through delimiter: UInt8) throws(CommandFailure) -> Bytes? {
    let buffered = try peek()
    guard !buffered.isEmpty else { return nil }
    let chunk = buffered.indexOfByte(of: delimiter).map { buffered[...$0] } ?? buffered
    bytes += UInt64(chunk.count)
    checksum = Checksum.crc32c(chunk, seed: checksum)
    lines = max(lines, 1) + chunk.count { $0 == Self.lineFeed }
    buffer = buffered[chunk.endIndex...]
    return chunk
  }

  /// The error for a line or multiline record that exceeds `Limits.lineBytes`.
  var tooLong: CommandFailure {
    CommandFailure(
      "\(name): line \(lines + 1) is longer than \(Limits.lineBytes) bytes; check that this "
        + "is the right file"
    )
  }

  /// Consumes and returns the line before `terminatorIndex`, or all remaining input if it is nil.
  private mutating func take(_ terminatorIndex: Int?) -> Bytes {
    let whole = terminatorIndex.map { buffer[...$0] } ?? buffer
    bytes += UInt64(whole.count)
    checksum = Checksum.crc32c(whole, seed: checksum)
    lines += 1
    buffer = buffer[whole.endIndex...]
    let line = terminatorIndex == nil ? whole : whole.dropLast()
    guard usesCarriageReturns != true, line.last == Self.carriageReturn else {
      end =
        terminatorIndex == nil ? .none : usesCarriageReturns == true ? .carriageReturn : .lineFeed
      return line
    }
    end = .crlf
    return line.dropLast()
  }
}

extension LineReader.LineEnding {
  /// The bytes of the line ending, for values that span several lines.
  var bytes: [UInt8] {
    switch self {
    case .lineFeed: [0x0a]
    case .crlf: [0x0d, 0x0a]
    case .carriageReturn: [0x0d]
    case .none: []
    }
  }
}

extension Bytes {
  /// Returns the first index of `byte`, using memchr(3) for speed.
  func indexOfByte(of byte: UInt8) -> Int? {
    withUnsafeBytes { bytes in
      guard let start = bytes.baseAddress, let found = memchr(start, CInt(byte), bytes.count) else {
        return nil
      }
      return startIndex + (UnsafeRawPointer(found) - start)
    }
  }
}
