/// A failed file system operation. Paths are relative to the data directory.
public enum FileSystemError: Error, Equatable, Sendable {
  /// The path does not exist.
  case notFound(path: String)
  /// The path already exists.
  case exists(path: String)
  /// The disk or quota is full. The operation can be retried once space is available. A failed
  /// write may have partly reached the disk.
  case noSpace(path: String)
  /// Any other failure: `code` is the errno of the system call `operation`. After a failed write or
  /// sync the file's content is unknown, even if a later call succeeds.
  case io(path: String, operation: String, code: Int32)
}

extension FileSystemError: CustomStringConvertible {
  public var description: String {
    switch self {
    case .notFound(let path): "\(path): no such file"
    case .exists(let path): "\(path): the file exists"
    case .noSpace(let path): "\(path): no space left on the disk"
    case .io(let path, let operation, let code):
      "\(path): \(operation) failed: \(Self.cause(of: code))"
    }
  }

  /// This module does not import libc, so errno values are hard-coded. They are the same on every
  /// Linux architecture.
  private static func cause(of code: Int32) -> String {
    switch code {
    case 1, 13: "permission denied; run as the owner of the data directory, or as root"
    case 5: "input/output error; check the disk"
    case 12: "out of memory"
    case 20: "not a directory"
    case 21: "is a directory"
    case 23, 24:
      "too many open files; raise the limit (ulimit -n, or LimitNOFILE in the systemd unit)"
    case 27: "file too large"
    case 30: "read-only file system"
    case _: "error \(code)"
    }
  }
}
