internal import DurableFiles
internal import Glibc
internal import SystemPackage
package import WriteAheadLog

extension FileSystemError {
  /// Maps an errno from `operation` on `path` to a `FileSystemError`.
  /// - Parameter volume: a path on the same file system, if the operation needs space.
  init(_ code: Errno, _ operation: String, _ path: String, on volume: String? = nil) {
    let creates = operation == "open" || operation == "mkdir"
    switch (code, SpaceShortage(errno: code.rawValue, on: volume, creatingFile: creates)) {
    case (_, .bytes?): self = .noSpace(path: path)
    case (_, let shortage?): self = .exhausted(shortage, path: path)
    case (.noSuchFileOrDirectory, nil): self = .notFound(path: path)
    case (.fileExists, nil): self = .exists(path: path)
    default: self = .io(path: path, operation: operation, code: code.rawValue)
    }
  }
}

extension SpaceShortage {
  /// Nil if `code` is not about space. `ENOSPC` has several causes, which `volume` tells apart.
  package init?(errno code: Int32, on volume: String?, creatingFile: Bool) {
    switch code {
    case EDQUOT: self = .quota
    case EFBIG: self = .fileSize
    case ENOSPC:
      guard let usage = volume.flatMap({ VolumeUsage(of: $0) }) else {
        self = .bytes
        return
      }
      if creatingFile, usage.freeInodes == 0 {
        self = .inodes
      } else if usage.freeBytes > Limits.ampleSpace {
        self = .metadata
      } else {
        self = geteuid() != 0 && usage.reservedBytes > Limits.ampleSpace ? .unreservedBytes : .bytes
      }
    default: return nil
    }
  }
}

/// Runs `body` and converts a thrown `Errno` to a `FileSystemError`.
func posix<Result>(
  _ operation: String, _ path: String, on volume: String? = nil, _ body: () throws -> Result
) throws(FileSystemError) -> Result {
  do {
    return try body()
  } catch {
    throw FileSystemError(error as? Errno ?? .ioError, operation, path, on: volume)
  }
}
