/// Why a snapshot was refused. The store it would have replaced is untouched: fetch or read
/// another snapshot.
public enum SnapshotFault: Error, Equatable, Sendable {
  /// The bytes are no snapshot of a store, or break its rules; what was met.
  case damaged(String)
  /// A newer program wrote it; start that one.
  case unknownVersion(UInt8)
  /// The chunks end before the snapshot does.
  case truncated
  /// Chunks are left after its end.
  case trailing
  /// Well-formed, but not the state that was announced.
  case hashMismatch(expected: UInt64, actual: UInt64)
}

extension SnapshotFault: CustomStringConvertible {
  /// The cause, for an error message.
  public var description: String {
    switch self {
    case .damaged(let finding): finding
    case .unknownVersion(let version): "format version \(version) needs a newer binary"
    case .truncated: "the data is truncated"
    case .trailing: "unexpected data after the end"
    case .hashMismatch(let expected, let actual):
      "the state hash is \(String(actual, radix: 16)), not \(String(expected, radix: 16))"
    }
  }
}
