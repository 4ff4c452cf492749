/// Limits on the size of violation reports.
public enum Limits {
  /// The maximum number of operations listed in a counterexample, to keep it readable.
  public static let witnessOperations = 24
  /// The maximum number of states listed in a counterexample.
  public static let witnessStates = 8
  /// The maximum number of anomalies reported per history. The first few are enough to identify the
  /// problem.
  public static let anomalies = 16
}
