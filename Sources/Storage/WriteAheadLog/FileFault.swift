/// Why the file system refused an operation. Paths are relative to the data directory.
public enum FileFault: Error, Equatable, Sendable {
  /// Nothing has this name.
  case notFound(path: String)
  /// Something has this name already.
  case exists(path: String)
  /// The disk or the quota is full. The operation may be repeated when space returns; a write that
  /// failed so may have reached the disk in part.
  case noSpace(path: String)
  /// Anything else: `code` is the system's error number, `operation` the call that gave it. After a
  /// failed write or sync the content of the file is unknown, and no later success makes it known
  /// again.
  case io(path: String, operation: String, code: Int32)
}

extension FileFault: CustomStringConvertible {
  public var description: String {
    switch self {
    case .notFound(let path): "\(path): no such file"
    case .exists(let path): "\(path): the file exists"
    case .noSpace(let path): "\(path): no space left on the disk"
    case .io(let path, let operation, let code):
      "\(path): \(operation) failed: \(Self.cause(of: code))"
    }
  }

  /// This layer has no C library. Linux uses these numbers on every architecture.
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
