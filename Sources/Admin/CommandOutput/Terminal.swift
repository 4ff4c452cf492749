package import AdminSupport
internal import Glibc
internal import ProcessSupport

/// Standard output and standard error, and what they are connected to.
///
/// Text may come from users and servers, so its control characters are escaped when it is written.
package enum Terminal {
  package enum Stream: Int32 {
    case output = 1
    case error = 2

    package var isTerminal: Bool { isatty(rawValue) == 1 }
  }

  /// Color is used only on a terminal, and only if `NO_COLOR` is unset (no-color.org).
  package static let hasColor = Stream.output.isTerminal && getenv("NO_COLOR") == nil

  package enum Style: String {
    case bold = "1"
    case dim = "2"
    case red = "31"
    case green = "32"
    case yellow = "33"
  }

  /// The placeholder that `styled` inserts instead of ESC, and that is turned into ESC on output.
  /// It contains a random number, so that untrusted text cannot imitate it to inject escape
  /// sequences.
  private static let styleMarker = "\u{1b}\(UInt64.random(in: 1 << 63 ... .max))"

  /// Escapes `text` and marks it with an ANSI style that is applied when it is printed. Styles do
  /// not nest.
  package static func styled(_ text: String, _ style: Style, hasColor: Bool = hasColor) -> String {
    let line = ControlCharacterEscaper.escape(text)
    return hasColor ? "\(styleMarker)[\(style.rawValue)m\(line)\(styleMarker)[0m" : line
  }

  /// Returns `text` with control characters escaped, except for line feeds, tabs and the ANSI
  /// sequences added by `styled`.
  package static func rendered(_ text: String) -> [UInt8] {
    let escape: UInt8 = 0x1b
    guard text.utf8.contains(escape) else {
      return ControlCharacterEscaper.escape(text.utf8, keepingLayout: true)
    }
    let parts = Array(text.utf8).split(
      separator: Array(styleMarker.utf8), omittingEmptySubsequences: false)
    return Array(
      parts.map { ControlCharacterEscaper.escape($0, keepingLayout: true) }.joined(separator: [
        escape
      ]))
  }

  /// Writes all of `bytes`, and returns the errno on failure. The caller is responsible for
  /// escaping control characters.
  @discardableResult
  package static func write(unescaped bytes: [UInt8], to stream: Stream) -> CInt? {
    var rest = bytes[...]
    while !rest.isEmpty {
      let written = rest.withUnsafeBytes { Glibc.write(stream.rawValue, $0.baseAddress, $0.count) }
      if written < 0 {
        if errno == EINTR { continue }
        return errno
      }
      rest = rest.dropFirst(written)
    }
    return nil
  }

  @discardableResult
  package static func write(_ text: String, to stream: Stream) -> CInt? {
    write(unescaped: rendered(text), to: stream)
  }

  /// Overwrites the terminal's current line with `text`.
  package static func replaceLine(with text: String, on stream: Stream) {
    write(unescaped: Array("\r\u{1b}[K\(ControlCharacterEscaper.escape(text))".utf8), to: stream)
  }

  /// Prints one line to standard error. Newlines in the message become spaces.
  package static func printError(_ message: String) {
    let line = String(message.map { $0.isNewline ? " " : $0 })
    write("kvctl: \(ControlCharacterEscaper.escape(line))\n", to: .error)
  }

  /// Whether standard input is a terminal, so that the user can be prompted.
  package static var isInteractive: Bool { isatty(STDIN_FILENO) == 1 }

  /// Prompts the user, and throws unless they type `word`.
  package static func requireConfirmation(_ prompt: String, toType word: String)
    throws(CommandFailure)
  {
    write("\(prompt) Type \(word) to continue: ", to: .error)
    guard readLine()?.filter({ $0 != " " }) == word else {
      throw CommandFailure("nothing was changed")
    }
  }

  /// The terminal's width in columns, or nil if the stream is not a terminal.
  package static func columns(of stream: Stream) -> Int? {
    var size = winsize()
    guard ioctl(stream.rawValue, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 else { return nil }
    return Int(size.ws_col)
  }
}
