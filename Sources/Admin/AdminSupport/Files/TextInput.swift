package import BinaryCodec

/// A text file as UTF-8, whatever it was saved as, read in chunks.
///
/// A byte-order mark says how the rest is stored, and is no part of it. Without one the file is
/// what `declared` says, else UTF-8; whether it really is that is for whoever cuts it into lines,
/// and can name the line.
package struct TextInput: ~Copyable {
  private let file: InputFile
  private let declared: TextEncoding?
  private var encoding = TextEncoding.utf8
  private var decoder: TextDecoder?
  private var isBegun = false

  package init(_ path: String, encoding: TextEncoding? = nil, monitor: any ProgressMonitor)
    throws(CommandFailure)
  {
    file = try InputFile(path, monitor: monitor)
    declared = encoding
  }

  /// The contents of a text file of at most 1 MiB, such as a PEM file.
  package static func contents(of path: String) throws(CommandFailure) -> String {
    var input = try TextInput(path, monitor: SilentMonitor())
    return String(decoding: try input.readAll(limit: 1 << 20), as: UTF8.self)
  }

  package var name: String { file.name }
  /// Bytes that will come; nil when nobody knows.
  package var size: Int? { decoder == nil ? file.size : nil }
  package var isRepeatable: Bool { file.isRepeatable }
  /// Whether what comes may be no UTF-8, and should be.
  package var needsChecking: Bool { decoder == nil && declared != .bytes }

  /// Goes back to the start. Only of an input that `isRepeatable`.
  package mutating func rewind() throws(CommandFailure) {
    try file.rewind()
    decoder = nil
    isBegun = false
  }

  /// The next chunk; empty at the end.
  package mutating func read() throws(CommandFailure) -> [UInt8] {
    while true {
      var chunk = try file.read()
      let isEnd = chunk.isEmpty
      if !isBegun {
        isBegun = true
        try begin(&chunk)
      }
      guard let decoder else {
        guard chunk.isEmpty, !isEnd else { return chunk }
        continue
      }
      do throws(TextDecoder.InvalidByte) {
        let text = try decoder.decode(chunk)
        if isEnd { try decoder.finish() }
        if isEnd || !text.isEmpty { return text }
      } catch {
        throw CommandFailure(
          "\(name) is not valid \(encoding.name) at byte \(error.at + 1)")
      }
    }
  }

  /// Everything, if that is at most `limit` bytes.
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

  /// Takes the mark off the file's start, and finds out how the rest is stored.
  private mutating func begin(_ start: inout [UInt8]) throws(CommandFailure) {
    guard declared != .bytes else { return }
    while TextEncoding.mayBecomeMark(start) {
      let more = try file.read()
      if more.isEmpty { break }
      start += more
    }
    encoding = declared ?? .utf8
    if let mark = TextEncoding.marked(start) {
      start.removeFirst(mark.length)
      encoding = mark.encoding
    } else if declared == nil, let likely = TextEncoding.unmarked(start) {
      throw CommandFailure(
        "\(name) looks like \(likely.name) without a byte-order mark: convert it with iconv "
          + "-f \(likely.name) -t UTF-8, or run load with --encoding \(likely.name)"
      )
    }
    guard encoding != .utf8 else { return }
    decoder = TextDecoder(encoding)
    guard decoder != nil else {
      throw CommandFailure(
        "\(name) is encoded in \(encoding.name), which this system cannot decode")
    }
  }
}
