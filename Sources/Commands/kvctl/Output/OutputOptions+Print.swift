internal import JSONText

extension OutputOptions {
  /// Prints `lines`, or with `-o json` an object with the members that `members` writes.
  func print(_ lines: [String] = [], json members: (inout JSONWriter) throws -> Void) throws {
    guard format == .json else { return try Printer.print(lines) }
    let document = try JSONWriter.object(members)
    try Printer.print(as: .json, json: document, [])
  }

  /// Prints text that has no JSON form, such as a plan. With `-o json`, it goes to standard error.
  func note(_ lines: [String]) throws(OutputError) {
    guard format == .json else { return try Printer.print(lines) }
    for line in lines { Terminal.write(line + "\n", to: .error) }
  }
}
