/// A failed file system operation. Paths are relative to the data directory.
public enum FileSystemError: Error, Equatable, Sendable {
  /// The path does not exist.
  case notFound(path: String)
  /// The path already exists.
  case exists(path: String)
  /// The disk is full. The operation can be retried once space is available. A failed
  /// write may have partly reached the disk.
  case noSpace(path: String)
  /// Like `noSpace`, for a shortage of something other than free bytes.
  case exhausted(SpaceShortage, path: String)
  /// Any other failure: `code` is the errno of the system call `operation`. After a failed write or
  /// sync the file's content is unknown, even if a later call succeeds.
  case io(path: String, operation: String, code: Int32)

  /// What the file system has run out of, or nil if the error has another cause.
  public var shortage: SpaceShortage? {
    switch self {
    case .noSpace: .bytes
    case .exhausted(let shortage, _): shortage
    case .notFound, .exists, .io: nil
    }
  }
}

extension FileSystemError: CustomStringConvertible {
  public var description: String {
    switch self {
    case .notFound(let path): "\(path): no such file"
    case .exists(let path): "\(path): the file exists"
    case .noSpace(let path): "\(path): \(SpaceShortage.bytes)"
    case .exhausted(let shortage, let path): "\(path): \(shortage); \(shortage.remedy)"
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
    case 30: "read-only file system; if the kernel remounted it after an error, dmesg says why"
    case _: "error \(code)"
    }
  }
}
