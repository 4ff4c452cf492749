/// What a file system has run out of. A write can be retried once the shortage has ended.
public enum SpaceShortage: Hashable, Sendable, CaseIterable, CustomStringConvertible {
  case bytes
  /// The free blocks are reserved for root, so `df` shows less in use than the disk's size.
  case unreservedBytes
  case inodes
  /// The user's, group's or project's quota of blocks or inodes.
  case quota
  /// The process's `RLIMIT_FSIZE`, or the file system's largest file.
  case fileSize
  /// The file system reports free bytes and inodes, but rejects the write. btrfs does that.
  case metadata

  /// The cause, without the next step.
  public var description: String {
    switch self {
    case .bytes: "no space left on the disk"
    case .unreservedBytes: "no space left on the disk, except the blocks reserved for root"
    case .inodes: "no inodes left on the file system"
    case .quota: "the disk quota is exceeded"
    case .fileSize: "the file size limit is exceeded"
    case .metadata: "no space left despite free bytes, probably none for metadata"
    }
  }

  /// The next step for an operator.
  public var remedy: String {
    switch self {
    case .bytes, .unreservedBytes: "free up space"
    case .inodes: "delete other files there (see df -i)"
    case .quota: "raise the quota, or delete files that count toward it"
    case .fileSize: "raise it (ulimit -f, or LimitFSIZE in the systemd unit)"
    case .metadata: "free up space, or rebalance the file system"
    }
  }

  /// A suffix for a "disk is full" message, with the cause and remedy. Empty for `.bytes`.
  package var explanation: String { self == .bytes ? "" : " (\(self): \(remedy))" }
}
