internal import KeyValueStore
package import Replica
internal import WriteAheadLog

extension SnapshotLoader.LoadError {
  /// A user-facing description of the error.
  package var message: String {
    if let newerFormat { return "\(newerFormat)" }
    return switch self {
    case .file(let error): "\(error)"
    case .content(.hashMismatch(let expected, let actual)):
      "its state has the hash \(String(actual, radix: 16)) instead of "
        + "\(String(expected, radix: 16)), so it is corrupt"
    case .content(let error): "its content is invalid: \(error)"
    }
  }
}
