extension Printer {
  /// Prints a result as JSON or as human-readable lines, depending on `format`.
  static func print(
    as format: OutputFormat, json: @autoclosure () -> [UInt8], _ lines: @autoclosure () -> [String]
  ) throws(OutputError) {
    guard format == .json else { return try print(lines()) }
    var printer = Printer()
    try printer.line(json())
    try printer.flush()
  }
}
