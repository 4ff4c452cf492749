/// Splits a byte stream into one record per event: a line, or a balanced EDN form.
///
/// Buffers at most one record. It recognizes only the EDN syntax needed to match brackets: strings,
/// characters and comments. An outer vector or list around all events is skipped.
struct HistoryRecordSplitter {
  /// One event's text and the line where it starts.
  struct Record {
    let line: Int
    let bytes: [UInt8]
  }

  private enum LexerState { case plain, string, escaped, character, comment }

  private let splitsByEDNForm: Bool
  private var bytes: [UInt8] = []
  private var line = 1
  private var firstLine = 1
  private var mode = LexerState.plain
  private var depth = 0
  private var outermost: UInt8?

  init(format: HistoryFormat) { splitsByEDNForm = format == .edn }

  /// Consumes one byte, and returns a record if the byte completes one.
  mutating func feed(_ byte: UInt8) throws(HistoryError) -> Record? {
    let record = splitsByEDNForm ? try consumeFormByte(byte) : try consumeLineByte(byte)
    if byte == UInt8(ascii: "\n") { line += 1 }
    return record
  }

  /// Returns the final record at the end of the stream. Throws if an EDN form is truncated.
  mutating func finish() throws(HistoryError) -> Record? {
    guard splitsByEDNForm else { return bytes.contains { !$0.isBlank } ? flush() : nil }
    guard depth == 0, outermost == nil, mode == .plain || mode == .comment else {
      throw .malformed(line: bytes.isEmpty ? line : firstLine, reason: "the form never ends")
    }
    return bytes.isEmpty ? nil : flush()
  }

  private mutating func flush() -> Record {
    defer { bytes.removeAll(keepingCapacity: true) }
    return Record(line: firstLine, bytes: bytes)
  }

  private mutating func buffer(_ byte: UInt8) throws(HistoryError) {
    if bytes.isEmpty { firstLine = line }
    guard bytes.count < Limits.recordBytes else {
      throw .tooLarge(line: firstLine, reason: "an event of over \(Limits.recordBytes) bytes")
    }
    bytes.append(byte)
  }

  private mutating func consumeLineByte(_ byte: UInt8) throws(HistoryError) -> Record? {
    guard byte == UInt8(ascii: "\n") else {
      if !(bytes.isEmpty && byte.isBlank) { try buffer(byte) }
      return nil
    }
    return bytes.isEmpty ? nil : flush()
  }

  private mutating func consumeFormByte(_ byte: UInt8) throws(HistoryError) -> Record? {
    switch mode {
    case .comment:
      if byte == UInt8(ascii: "\n") { mode = .plain }
      return nil
    case .string:
      if byte == UInt8(ascii: "\\") { mode = .escaped }
      if byte == UInt8(ascii: "\"") { mode = .plain }
    case .escaped: mode = .string
    case .character: mode = .plain
    case .plain: return try consumePlainByte(byte)
    }
    try buffer(byte)
    return nil
  }

  private mutating func consumePlainByte(_ byte: UInt8) throws(HistoryError) -> Record? {
    switch byte {
    case UInt8(ascii: ";"):
      mode = .comment
      return nil
    case UInt8(ascii: "\""): mode = .string
    case UInt8(ascii: "\\"): mode = .character
    case UInt8(ascii: "{"), UInt8(ascii: "["), UInt8(ascii: "("):
      if byte != UInt8(ascii: "{"), depth == 0, bytes.isEmpty, outermost == nil {
        outermost = byte
        return nil
      }
      depth += 1
    case UInt8(ascii: "}"), UInt8(ascii: "]"), UInt8(ascii: ")"):
      return try close(byte)
    case UInt8(ascii: ","), 0x20, 0x09...0x0d:
      guard !bytes.isEmpty else { return nil }
      // Top-level whitespace ends the record, except after an EDN tag (`#name`), which belongs to
      // the next form.
      if depth == 0, bytes.first != UInt8(ascii: "#") { return flush() }
    default: break
    }
    try buffer(byte)
    return nil
  }

  private mutating func close(_ byte: UInt8) throws(HistoryError) -> Record? {
    if depth > 0 {
      depth -= 1
      try buffer(byte)
      return depth == 0 ? flush() : nil
    }
    let opening: UInt8? =
      switch byte {
      case UInt8(ascii: "]"): UInt8(ascii: "[")
      case UInt8(ascii: ")"): UInt8(ascii: "(")
      default: nil
      }
    guard let opening, opening == outermost else {
      throw .malformed(line: line, reason: "a bracket closes nothing")
    }
    outermost = nil
    return bytes.isEmpty ? nil : flush()
  }
}
