internal import JSONText

extension OutputOptions {
  /// Prints `lines`, or with `-o json` an object with the members that `members` writes.
  func print(_ lines: [String] = [], json members: (inout JSONWriter) throws -> Void) throws {
    guard format == .json else { return try Printer.print(lines) }
    let document = try JSONWriter.object(members)
    try Printer.print(as: .json, json: document, [])
  }
}
