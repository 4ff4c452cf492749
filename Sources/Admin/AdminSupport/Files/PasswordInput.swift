internal import BinaryCodec
internal import Glibc

/// Reads a password as an editor shows it: the first line of its input, without a byte-order mark
/// or a line ending. Bytes that are not text are an error, because replacing them would turn
/// different passwords into the same one.
package enum PasswordInput {
  package static func read(file path: String, monitor: any ProgressMonitor = NoOpProgressMonitor())
    throws(CommandFailure) -> String
  {
    do throws(CommandFailure) {
      var file = try TextFileReader(path, monitor: monitor)
      return try password(in: file.readAll(limit: Limits.passwordInputBytes), of: file.name)
    } catch {
      throw CommandFailure("cannot read the password: \(error.message)")
    }
  }

  /// Consumes one line of standard input, so that the next line can be another password.
  /// - Returns: nil at the end of the input.
  package static func readLine() throws(CommandFailure) -> String? {
    var line: [UInt8] = []
    while line.last != UInt8(ascii: "\n"), let byte = UInt8(exactly: getchar()) {
      line.append(byte)
      guard line.count <= Limits.passwordInputBytes else {
        throw CommandFailure("the password exceeds the limit of \(Limits.passwordInputBytes) bytes")
      }
    }
    guard !line.isEmpty else { return nil }
    let text = line.dropFirst(line.starts(with: "\u{FEFF}".utf8) ? 3 : 0)
    return try password(in: text, of: "standard input")
  }

  private static func password(in text: Bytes, of source: String) throws(CommandFailure) -> String {
    var line = text.prefix { $0 != UInt8(ascii: "\n") }
    while line.last == UInt8(ascii: "\r") { line.removeLast() }
    guard let password = String(validating: line, as: UTF8.self) else {
      throw CommandFailure("the first line of \(source) is not UTF-8; save it as UTF-8")
    }
    guard !password.isEmpty else {
      throw CommandFailure("the first line of \(source) is empty; put the password there")
    }
    if let hidden = password.unicodeScalars.first(where: isInvisible) {
      throw CommandFailure(
        "the first line of \(source) contains the invisible character "
          + "\(hidden.escaped(asASCII: true)); delete it, and save the text as UTF-8")
    }
    return password
  }

  private static func isInvisible(_ scalar: Unicode.Scalar) -> Bool {
    scalar.properties.generalCategory == .control && scalar != "\t"
      || scalar == "\u{FEFF}" || scalar == "\u{200B}"
  }
}
