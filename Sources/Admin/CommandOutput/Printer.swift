internal import ProcessSupport

/// Buffered standard output.
///
/// A `String` is human-readable text, and its control characters are always escaped. Bytes are
/// data, such as a value or a JSON document, and are written unchanged unless standard output is a
/// terminal. Line feeds and tabs are kept in both.
package struct Printer {
  /// The buffered bytes that have not been flushed yet.
  private(set) var pending: [UInt8] = []
  private let isTerminal: Bool
  private static let flushSize = 64 << 10

  package init(isTerminal: Bool = Terminal.Stream.output.isTerminal) {
    self.isTerminal = isTerminal
  }

  /// Prints a command's whole output.
  package static func print(_ lines: [String]) throws(OutputError) {
    var printer = Printer()
    for line in lines { try printer.line(line) }
    try printer.flush()
  }

  package static func print(_ line: String) throws(OutputError) { try print([line]) }

  package mutating func write(_ bytes: some Collection<UInt8>) throws(OutputError) {
    append(data: bytes)
    if pending.count >= Self.flushSize { try flush() }
  }

  package mutating func line(_ text: String) throws(OutputError) {
    pending += Terminal.rendered(text)
    try endLine()
  }

  package mutating func line(_ bytes: some Collection<UInt8>) throws(OutputError) {
    append(data: bytes)
    try endLine()
  }

  /// Replaces the screen's contents with `lines`. If standard output is not a terminal, prints the
  /// lines followed by an empty line.
  package mutating func screen(_ lines: [String]) throws(OutputError) {
    guard isTerminal else {
      for text in lines + [""] { try line(text) }
      return
    }
    // Move the cursor to the top, overwrite the old text and then erase what is left of it.
    // Clearing the screen first would cause flicker.
    pending += "\u{1b}[H".utf8
    for text in lines { pending += Terminal.rendered(text) + "\u{1b}[K\n".utf8 }
    pending += "\u{1b}[J".utf8
  }

  package mutating func flush() throws(OutputError) {
    defer { pending.removeAll(keepingCapacity: true) }
    if let code = Terminal.write(unescaped: pending, to: .output) { throw OutputError(code: code) }
  }

  private mutating func append(data bytes: some Collection<UInt8>) {
    if isTerminal {
      pending += ControlCharacterEscaper.escape(bytes, keepingLayout: true)
    } else {
      pending += bytes
    }
  }

  private mutating func endLine() throws(OutputError) {
    pending.append(UInt8(ascii: "\n"))
    if pending.count >= Self.flushSize { try flush() }
  }
}

/// A failed write to standard output, with the errno of write(2).
package struct OutputError: Error {
  package let code: CInt

  package init(code: CInt) { self.code = code }
}
