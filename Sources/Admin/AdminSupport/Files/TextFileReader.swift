package import BinaryCodec

/// Reads a text file in chunks, converted to UTF-8.
///
/// A byte-order mark determines the encoding and is stripped. Without one, the encoding is
/// `declared` or else UTF-8. Validating UTF-8 is left to the caller, which can report the line
/// number.
package struct TextFileReader: ~Copyable {
  private let file: InputFile
  private let declared: TextEncoding?
  private var encoding = TextEncoding.utf8
  private var decoder: TextDecoder?
  private var hasStarted = false
  /// Whether the text read so far was neither converted nor preceded by a byte-order mark.
  package private(set) var isVerbatim = true

  package init(_ path: String, encoding: TextEncoding? = nil, monitor: any ProgressMonitor)
    throws(CommandFailure)
  {
    file = try InputFile(path, monitor: monitor)
    declared = encoding
  }

  /// The contents of a text file of at most 1 MiB, such as a PEM file.
  package static func contents(of path: String) throws(CommandFailure) -> String {
    var input = try TextFileReader(path, monitor: NoOpProgressMonitor())
    return String(decoding: try input.readAll(limit: 1 << 20), as: UTF8.self)
  }

  package var name: String { file.name }
  /// The input's size in bytes. Nil if the size is unknown, or if the input is converted from
  /// another encoding, which changes its length.
  package var size: Int? { decoder == nil ? file.size : nil }
  package var isSeekable: Bool { file.isSeekable }
  /// Whether the input is expected to be UTF-8 but is passed through unvalidated.
  package var needsUTF8Validation: Bool { decoder == nil && declared != .bytes }

  /// Seeks back to the start. Throws unless `isSeekable`.
  package mutating func rewind() throws(CommandFailure) {
    try file.rewind()
    decoder = nil
    hasStarted = false
  }

  /// Returns the next chunk of text, or an empty array at the end of the input.
  package mutating func read() throws(CommandFailure) -> [UInt8] {
    while true {
      var chunk = try file.read()
      let isEnd = chunk.isEmpty
      if !hasStarted {
        hasStarted = true
        try detectEncoding(&chunk)
      }
      guard let decoder else {
        guard chunk.isEmpty, !isEnd else { return chunk }
        continue
      }
      do throws(TextDecoder.InvalidByteError) {
        let text = try decoder.decode(chunk)
        if isEnd { try decoder.finish() }
        if isEnd || !text.isEmpty { return text }
      } catch {
        throw CommandFailure(
          "\(name) is not valid \(encoding.name) at byte \(error.at + 1)")
      }
    }
  }

  /// Reads the rest of the input. Throws if it exceeds `limit` bytes.
  package mutating func readAll(limit: Int) throws(CommandFailure) -> Bytes {
    var bytes: [UInt8] = []
    while true {
      let chunk = try read()
      if chunk.isEmpty { return bytes[...] }
      guard bytes.count + chunk.count <= limit else {
        throw CommandFailure("\(name) exceeds the limit of \(limit) bytes")
      }
      bytes += chunk
    }
  }

  /// Determines the encoding and strips the byte-order mark from `start`.
  private mutating func detectEncoding(_ start: inout [UInt8]) throws(CommandFailure) {
    guard declared != .bytes else { return }
    while TextEncoding.isPartialBOM(start) {
      let more = try file.read()
      if more.isEmpty { break }
      start += more
    }
    encoding = declared ?? .utf8
    if let mark = TextEncoding.detectBOM(start) {
      start.removeFirst(mark.length)
      (encoding, isVerbatim) = (mark.encoding, false)
    } else if declared == nil, let likely = TextEncoding.guessUTF16(start) {
      throw CommandFailure(
        "\(name) looks like \(likely.name) without a byte-order mark: convert it with iconv "
          + "-f \(likely.name) -t UTF-8, or run load with --encoding \(likely.name)"
      )
    }
    guard encoding != .utf8 else { return }
    (decoder, isVerbatim) = (TextDecoder(encoding), false)
    guard decoder != nil else {
      throw CommandFailure(
        "\(name) is encoded in \(encoding.name), which this system cannot decode")
    }
  }
}
