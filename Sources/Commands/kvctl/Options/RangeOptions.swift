internal import ArgumentParser
internal import ClientProtocol

/// Which keys: a prefix, or a start and an end.
struct RangeOptions: ParsableArguments {
  @Option(help: "First key of the range (inclusive).")
  var start: KeyText?

  @Option(help: "End of the range (exclusive).")
  var end: KeyText?

  /// - Parameter prefix: as given on the command line; nil: none.
  func range(prefix: KeyText?) throws -> KeyRange? {
    guard start != nil || end != nil else { return prefix.map { KeyRange.prefix($0.bytes) } }
    guard prefix == nil else {
      throw ValidationError("Specify either a prefix or --start and --end.")
    }
    return KeyRange(start: start?.bytes ?? [], end: end.map { .before($0.bytes) } ?? .unbounded)
  }
}
