internal import BinaryCodec
internal import ClientProtocol
internal import DataTransfer
internal import JSONText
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
  mutating func run(
    _ range: KeyRange, as format: OutputFormat, to before: () async throws -> KeyValue?
  ) async throws {
    var printer = Printer()
    try await run(range, to: before) { key, isDeletion in
      let type = isDeletion ? "delete" : "put"
      guard format == .json else { return try printer.line("\(type)\t\(EscapedText.string(key))") }
      try printer.line(
        JSONWriter.object {
          $0.member("type", type)
          $0.member("key", data: key[...])
        })
    }
    try printer.flush()
  }

  func writeCounts(to json: inout JSONWriter) {
    json.member("restored", UInt64(restored))
    json.member("deleted", UInt64(deleted))
    json.member("skipped_leased", UInt64(leased))
  }
}
