/// A write-ahead log failure. Corruption, I/O errors and a full disk are distinct cases because the
/// caller handles each differently.
public enum LogError: Error, Equatable, Sendable {
  /// A write or sync failed, now or earlier, so the on-disk state is unknown. The node must stop
  /// without acknowledging anything more; the next start recovers from disk (pitfall 48).
  case poisoned(FileSystemError)
  /// The disk is full and nothing was written. The caller should reject the write and keep serving.
  /// The log accepts writes again once space is available (pitfall 51).
  case diskFull(path: String)
  /// Acknowledged data is corrupt, and fetching individual entries from peers cannot repair it. The
  /// node must not start. It reports the file, offset and remedy to the operator.
  case damaged(CorruptionReport)
  /// The file has an unsupported format version. Run the release that wrote it.
  case unsupportedVersion(path: String, found: Int, supported: Int)
  /// The file belongs to another cluster, node or disk, probably because directories were mixed up.
  /// The node must not start.
  case foreign(path: String, found: String, expected: String)
  /// Formatting was refused because the directory already contains the files listed in `found`.
  case alreadyFormatted(found: [String])
  /// A file system operation failed and left the log unchanged. Safe to retry.
  case file(FileSystemError)

  /// Wraps a file system error that left the log unchanged.
  init(_ error: FileSystemError) {
    switch error {
    case .noSpace(let path): self = .diskFull(path: path)
    case .exhausted, .notFound, .exists, .io: self = .file(error)
    }
  }

  /// What the file system has run out of, if that is the cause and the operation can be retried.
  /// Every shortage is handled like `diskFull`.
  public var shortage: SpaceShortage? {
    switch self {
    case .diskFull: .bytes
    case .file(let error): error.shortage
    case .poisoned, .damaged, .unsupportedVersion, .foreign, .alreadyFormatted: nil
    }
  }
}

extension LogError: CustomStringConvertible {
  public var description: String {
    switch self {
    case .poisoned(let error):
      "the write-ahead log failed (\(error)) and accepts no more writes; restart the node"
    case .diskFull(let path):
      "the disk is full (\(path)): writes are rejected until space is freed"
    case .damaged(let damage): "\(damage)"
    case .unsupportedVersion(let path, let found, let supported):
      "\(path) has format version \(found), but this binary supports \(supported): run the "
        + "version that wrote it"
    case .foreign(let path, let found, let expected):
      """
      \(path) belongs to \(found), not to \(expected); check that this is the node's own data \
      directory
      """
    case .alreadyFormatted(let found):
      "the data directory is not empty: it contains \(found.joined(separator: ", "))"
    case .file(let error): "\(error)"
    }
  }
}

/// The location of on-disk corruption and how an operator can fix it.
public struct CorruptionReport: Hashable, Sendable, CustomStringConvertible {
  /// The path of the corrupt file, relative to the data directory.
  public let path: String
  /// The byte offset of the corruption in the file.
  public let offset: Int
  /// A description of the corruption.
  public let finding: String
  /// The operator action that restores the node.
  public let remedy: String

  public init(path: String, offset: Int, finding: String, remedy: String = CorruptionReport.rejoin)
  {
    self.path = path
    self.offset = offset
    self.finding = finding
    self.remedy = remedy
  }

  /// The default advice to the operator: wipe the node and let it resynchronize. This always works
  /// while a majority of nodes is healthy.
  public static let rejoin =
    "if the other nodes have a quorum, empty the data directory and start the node to "
    + "resynchronize it; otherwise see kvctl recover plan"

  public var description: String { "\(path) at byte \(offset): \(finding); \(remedy)" }
}
