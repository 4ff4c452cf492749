/// A failure to decode a snapshot. The existing store is unchanged, so the caller can try another
/// snapshot.
public enum SnapshotError: Error, Equatable, Sendable {
  /// The data is malformed or violates an invariant, as described by the string.
  case damaged(String)
  /// The snapshot was written by a newer release.
  case unknownVersion(UInt8)
  /// The state is at a feature level that this build does not support.
  case unknownLevel(UInt8)
  /// The chunks end before the snapshot does.
  case truncated
  /// There is extra data after the end of the snapshot.
  case trailing
  /// The snapshot is well-formed, but its state hash differs from the expected one.
  case hashMismatch(expected: UInt64, actual: UInt64)
}

extension SnapshotError: CustomStringConvertible {
  /// The cause, for an error message.
  public var description: String {
    switch self {
    case .damaged(let finding): finding
    case .unknownVersion(let version): "format version \(version) needs a newer binary"
    case .unknownLevel(let level): "feature level \(level) needs a newer binary"
    case .truncated: "the data is truncated"
    case .trailing: "unexpected data after the end"
    case .hashMismatch(let expected, let actual):
      "the state hash is \(String(actual, radix: 16)), not \(String(expected, radix: 16))"
    }
  }
}
