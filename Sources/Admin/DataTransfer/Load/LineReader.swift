internal import AdminSupport
internal import BinaryCodec
internal import Glibc

/// Cuts an input into lines, with the mark behind each. Lines are bounded, so that a file without
/// line ends does not fill the memory.
struct LineReader: ~Copyable {
  /// What stands between lines.
  enum End { case feed, returnAndFeed, lone, none }

  private static let feed = UInt8(ascii: "\n")
  private static let carriageReturn = UInt8(ascii: "\r")

  private var input: TextInput
  private var buffer: Bytes = []
  private var isAtEnd = false
  /// Lone carriage returns end the lines, as on old Macs: nil until the first line has its end.
  private var endsAlone: Bool?
  /// Where the line that `next` will give starts; counts lines and bytes.
  private(set) var bytes: UInt64 = 0
  private(set) var checksum: UInt32 = 0
  private(set) var lines = 0
  /// What ended the line that `next` gave last.
  private(set) var end = End.none

  init(_ input: consuming TextInput) { self.input = input }

  var name: String { input.name }
  var size: Int? { input.size }
  var isRepeatable: Bool { input.isRepeatable }
  var needsChecking: Bool { input.needsChecking }

  /// Goes back to the first line. Only of an input that `isRepeatable`.
  mutating func rewind() throws(CommandFailure) {
    try input.rewind()
    buffer = []
    isAtEnd = false
    endsAlone = nil
    bytes = 0
    checksum = 0
    lines = 0
  }

  /// What is at hand of the lines to come, without taking it; empty only at the end of the input.
  mutating func preview() throws(CommandFailure) -> Bytes {
    if buffer.isEmpty, !isAtEnd {
      buffer = try input.read()[...]
      isAtEnd = buffer.isEmpty
    }
    return buffer
  }

  /// The next line without its end; nil at the end of the input.
  mutating func next() throws(CommandFailure) -> Bytes? {
    var searched = buffer.startIndex
    while true {
      let mark = endsAlone == true ? Self.carriageReturn : Self.feed
      if let end = buffer[searched...].firstPlace(of: mark) {
        endsAlone = endsAlone ?? false
        return take(end)
      }
      if isAtEnd || buffer.count > Limits.lineBytes {
        // Only a first line without any other end: further down a carriage return is part of one.
        if endsAlone == nil, buffer.firstPlace(of: Self.carriageReturn) != nil {
          endsAlone = true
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

  /// The input through the next `delimiter`, or less if that is not buffered yet; nil at its end.
  /// For formats whose lines can have any length. `lines` becomes the line where the chunk ends.
  mutating func nextChunk(through delimiter: UInt8) throws(CommandFailure) -> Bytes? {
    let buffered = try preview()
    guard !buffered.isEmpty else { return nil }
    let chunk = buffered.firstPlace(of: delimiter).map { buffered[...$0] } ?? buffered
    bytes += UInt64(chunk.count)
    checksum = Checksum.crc32c(chunk, seed: checksum)
    lines = max(lines, 1) + chunk.count { $0 == Self.feed }
    buffer = buffered[chunk.endIndex...]
    return chunk
  }

  /// A line, or several that belong together, exceeds `Limits.lineBytes`.
  var tooLong: CommandFailure {
    CommandFailure(
      "\(name): line \(lines + 1) is longer than \(Limits.lineBytes) bytes; check that this "
        + "is the right file"
    )
  }

  /// Gives what stands before the mark at `place`, or everything that is left.
  private mutating func take(_ place: Int?) -> Bytes {
    let whole = place.map { buffer[...$0] } ?? buffer
    bytes += UInt64(whole.count)
    checksum = Checksum.crc32c(whole, seed: checksum)
    lines += 1
    buffer = buffer[whole.endIndex...]
    let line = place == nil ? whole : whole.dropLast()
    guard endsAlone != true, line.last == Self.carriageReturn else {
      end = place == nil ? .none : endsAlone == true ? .lone : .feed
      return line
    }
    end = .returnAndFeed
    return line.dropLast()
  }
}

extension LineReader.End {
  /// The bytes themselves, for text that goes on behind them.
  var bytes: [UInt8] {
    switch self {
    case .feed: [0x0a]
    case .returnAndFeed: [0x0d, 0x0a]
    case .lone: [0x0d]
    case .none: []
    }
  }
}

extension Bytes {
  /// Where `byte` stands first: memchr(3), which looks at many bytes at a time.
  func firstPlace(of byte: UInt8) -> Int? {
    withUnsafeBytes { bytes in
      guard let start = bytes.baseAddress, let found = memchr(start, CInt(byte), bytes.count) else {
        return nil
      }
      return startIndex + (UnsafeRawPointer(found) - start)
    }
  }
}
