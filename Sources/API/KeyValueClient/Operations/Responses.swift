public import ClientProtocol
public import RaftTypes

/// The result of a put.
public struct PutResponse: Hashable, Sendable {
  /// The revision of the write.
  public let revision: Revision
  /// The previous key-value pair, if it was requested and existed.
  public let previous: KeyValue?

  public init(revision: Revision, previous: KeyValue?) {
    self.revision = revision
    self.previous = previous
  }
}

/// The result of a delete.
public struct DeleteResponse: Hashable, Sendable {
  /// The store's revision afterwards; unchanged when nothing was deleted.
  public let revision: Revision
  /// The number of keys that were deleted.
  public let count: UInt64

  public init(revision: Revision, count: UInt64) {
    self.revision = revision
    self.count = count
  }
}

/// The result of a transaction.
public struct TransactionResponse: Hashable, Sendable {
  public let revision: Revision
  public let result: TransactionResult

  public init(revision: Revision, result: TransactionResult) {
    self.revision = revision
    self.result = result
  }
}

/// The value of a counter after an increment.
public struct IncrementResponse: Hashable, Sendable {
  public let value: Int64
  /// The revision of the write.
  public let revision: Revision

  public init(value: Int64, revision: Revision) {
    self.value = value
    self.revision = revision
  }
}

/// The precondition of a conditional put.
public enum PutCondition: Hashable, Sendable {
  /// The key does not exist.
  case absent
  /// The key was last written at this revision.
  case modRevision(Revision)
}

/// A snapshot that the leader has written.
public struct SnapshotResponse: Hashable, Sendable {
  /// The last log entry included in the snapshot.
  public let position: LogPosition
  /// The size of the snapshot file.
  public let bytes: UInt64

  public init(position: LogPosition, bytes: UInt64) {
    self.position = position
    self.bytes = bytes
  }
}
