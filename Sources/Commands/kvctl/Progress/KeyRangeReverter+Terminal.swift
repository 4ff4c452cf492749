internal import BinaryCodec
internal import ClientProtocol
internal import DataTransfer
internal import KeyValueClient

extension InputRecordStream {
  init(_ input: consuming TextFileReader, _ options: RecordParsingOptions = RecordParsingOptions())
  {
    self.init(input, options, monitor: TerminalProgressMonitor())
  }
}

extension KeyRangeReverter {
  init(_ client: KeyValueClient, isDryRun: Bool) {
    self.init(client, isDryRun: isDryRun, monitor: TerminalProgressMonitor())
  }

  /// Reverts the keys in `range`. In a dry run, prints the changes instead.
  mutating func run(_ range: KeyRange, to before: () async throws -> KeyValue?) async throws {
    var printer = Printer()
    try await run(range, to: before) { key, isDeletion in
      try printer.line("\(isDeletion ? "delete" : "put")\t\(EscapedText.string(key))")
    }
    try printer.flush()
  }
}
