internal import LineOutput

/// Standard output, collected into large writes.
///
/// A `String` is text for people: its control characters are always escaped. Bytes are data, such
/// as a value or a JSON document: they are exact unless standard output is a terminal. Line feeds
/// and tabs are kept in both.
struct Printer {
  /// What has not been written yet.
  private(set) var pending: [UInt8] = []
  private let isTerminal: Bool
  private static let flushSize = 64 << 10

  init(isTerminal: Bool = Terminal.Stream.output.isTerminal) { self.isTerminal = isTerminal }

  /// Prints a command's whole output.
  static func print(_ lines: [String]) throws(OutputFault) {
    var printer = Printer()
    for line in lines { try printer.line(line) }
    try printer.flush()
  }

  static func print(_ line: String) throws(OutputFault) { try print([line]) }

  /// Prints a result that is a JSON document, or else lines for people.
  static func print(
    as format: OutputFormat, json: @autoclosure () -> [UInt8], _ lines: @autoclosure () -> [String]
  ) throws(OutputFault) {
    guard format == .json else { return try print(lines()) }
    var printer = Printer()
    try printer.line(json())
    try printer.flush()
  }

  mutating func write(_ bytes: some Collection<UInt8>) throws(OutputFault) {
    append(data: bytes)
    if pending.count >= Self.flushSize { try flush() }
  }

  mutating func line(_ text: String) throws(OutputFault) {
    pending += Terminal.rendered(text)
    try endLine()
  }

  mutating func line(_ bytes: some Collection<UInt8>) throws(OutputFault) {
    append(data: bytes)
    try endLine()
  }

  /// Replaces a terminal's screen with `lines`. Elsewhere, prints them and an empty line.
  mutating func screen(_ lines: [String]) throws(OutputFault) {
    guard isTerminal else {
      for text in lines + [""] { try line(text) }
      return
    }
    // Overwriting and then erasing the remainder avoids the flicker of erasing first.
    pending += "\u{1b}[H".utf8
    for text in lines { pending += Terminal.rendered(text) + "\u{1b}[K\n".utf8 }
    pending += "\u{1b}[J".utf8
  }

  mutating func flush() throws(OutputFault) {
    defer { pending.removeAll(keepingCapacity: true) }
    if let code = Terminal.write(unescaped: pending, to: .output) { throw OutputFault(code: code) }
  }

  private mutating func append(data bytes: some Collection<UInt8>) {
    if isTerminal {
      pending += ControlCharacters.escape(bytes, keepingLayout: true)
    } else {
      pending += bytes
    }
  }

  private mutating func endLine() throws(OutputFault) {
    pending.append(UInt8(ascii: "\n"))
    if pending.count >= Self.flushSize { try flush() }
  }
}
