internal import SystemPackage
internal import WriteAheadLog

extension FileSystemError {
  /// Maps an errno from `operation` on `path` to a `FileSystemError`.
  init(_ code: Errno, _ operation: String, _ path: String) {
    switch code {
    case .noSuchFileOrDirectory: self = .notFound(path: path)
    case .fileExists: self = .exists(path: path)
    case .noSpace, .diskQuotaExceeded: self = .noSpace(path: path)
    default: self = .io(path: path, operation: operation, code: code.rawValue)
    }
  }
}

/// Runs `body` and converts a thrown `Errno` to a `FileSystemError`.
func posix<Result>(
  _ operation: String, _ path: String, _ body: () throws -> Result
) throws(FileSystemError) -> Result {
  do {
    return try body()
  } catch {
    throw FileSystemError(error as? Errno ?? .ioError, operation, path)
  }
}
