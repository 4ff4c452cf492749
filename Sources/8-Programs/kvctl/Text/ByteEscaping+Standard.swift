internal import BinaryCodec
internal import ClientProtocol
internal import DataTransfer
internal import KeyValueClient

extension ByteEscaping {
  /// The escapes of the command line.
  static let standard = ByteEscaping(string: EscapedText.string) { text throws(InvalidEscape) in
    do throws(EscapedText.Fault) { return try EscapedText.parse(text) } catch {
      throw InvalidEscape(at: error.at)
    }
  }
}

extension RecordSource {
  init(_ input: consuming TextInput, _ options: RecordOptions = RecordOptions()) {
    self.init(input, options, escaping: .standard, monitor: TerminalMonitor())
  }
}

extension Reversion {
  init(_ client: KeyValueClient, isDryRun: Bool) {
    self.init(client, isDryRun: isDryRun, escaping: .standard, monitor: TerminalMonitor())
  }

  /// Prints the changes of a dry run.
  mutating func run(_ range: KeyRange, to before: () async throws -> KeyValue?) async throws {
    var printer = Printer()
    try await run(range, to: before) { key, isDeletion in
      try printer.line("\(isDeletion ? "delete" : "put")\t\(EscapedText.string(key))")
    }
    try printer.flush()
  }
}
