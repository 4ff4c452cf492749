/// Limits that bound a history reader's memory use on any input.
public enum Limits {
  /// The maximum size of one serialized event, in bytes. It fits a transaction of 128 operations
  /// (Quoin's limit) that each read 1,000 eight-byte numbers.
  public static let recordBytes = 1 << 20

  /// The maximum nesting depth. An event needs five levels (event, transaction, micro-operation,
  /// list, element), and the rest allows for map values. Parsing is recursive, and 64 frames fit on
  /// any thread's stack.
  public static let nesting = 64

  /// The maximum number of events in a history. At about 250 bytes per operation, two million
  /// events take 250 MB.
  public static let events = 2_000_000
}
