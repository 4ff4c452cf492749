internal import ArgumentParser
internal import ClientProtocol

/// The options that select a key range by its start and end.
struct RangeOptions: ParsableArguments {
  @Option(help: "First key of the range (inclusive).")
  var start: KeyArgument?

  @Option(help: "End of the range (exclusive).")
  var end: KeyArgument?

  /// Returns the range given by `prefix` or by `--start` and `--end`, or nil if none was given.
  func range(prefix: KeyArgument?) throws -> KeyRange? {
    guard start != nil || end != nil else { return prefix.map { KeyRange.prefix($0.bytes) } }
    guard prefix == nil else {
      throw ValidationError("Specify either a prefix or --start and --end.")
    }
    return KeyRange(start: start?.bytes ?? [], end: end.map { .before($0.bytes) } ?? .unbounded)
  }
}
