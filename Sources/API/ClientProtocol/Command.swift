public import BinaryCodec
public import RaftTypes

/// Makes a write exactly-once: for a repeated sequence number in a session, the state machine
/// returns the original response (§6.3).
public struct SessionSequence: Hashable, Sendable {
  public let session: UInt64
  /// Incremented for each new request in the session.
  public let sequence: UInt64

  public init(session: UInt64, sequence: UInt64) {
    self.session = session
    self.sequence = sequence
  }
}

/// A write, as stored in the Raft log.
public struct Command: Hashable, Sendable {
  public var stamp: SessionSequence?
  /// If set, retries with the same key are applied only once.
  public var key: IdempotencyKey?
  /// If set, the command is applied only while the given holder still has the lock.
  public var lock: LockGuard?
  /// The authenticated user, or nil if anonymous.
  public var caller: Caller?
  public var operation: Operation
  /// Set by the follower that forwarded the command, never by a client.
  package var forwardedID: ForwardedWriteID?

  public init(
    _ operation: Operation, stamp: SessionSequence? = nil, key: IdempotencyKey? = nil,
    lock: LockGuard? = nil, caller: Caller? = nil
  ) {
    self.operation = operation
    self.stamp = stamp
    self.key = key
    self.lock = lock
    self.caller = caller
  }

  /// The lowest feature level at which all members can apply this command.
  public var level: FeatureLevel {
    let minLevel =
      caller != nil ? FeatureLevel(3) : key != nil || lock != nil ? FeatureLevel(2) : .first
    return max(forwardedID == nil ? minLevel : FeatureLevel(5), operation.traits.level)
  }

  /// The state change that a command performs.
  public enum Operation: Hashable, Sendable {
    case put(Put)
    case delete(Delete)
    case transaction(Transaction)
    /// Discards the history before this revision.
    case compact(Revision)
    /// Advances the store's revision to at least the given one and treats earlier revisions as
    /// compacted. This keeps revisions from going backward for clients migrated from another store.
    case raiseRevision(Revision)
    case session(SessionOperation)
    case lease(LeaseOperation)
    /// Puts a key with a new, dedicated lease of `timeToLive` milliseconds that is not renewed.
    /// The put's `lease` is the ID for the new lease.
    case putFor(Put, timeToLive: UInt64)
    case add(Increment)
    /// Releases a lock by revoking the given holder's lease.
    case release(LockGuard)
    /// Resolves an uncertain write: if the write with this idempotency key has not been applied
    /// yet, this operation ensures that it never will be. `sentAgo` is the number of milliseconds
    /// since the client first sent the write.
    case settle(Bytes, sentAgo: UInt64)
    /// Defines service addresses or assigns them to nodes.
    case service(ServiceAddressOperation)
    /// Atomically changes users, roles and permissions.
    case auth([AuthChange])
    /// Sets the quota of a prefix. One without limits removes it.
    indirect case quota(Quota)

    /// A no-op command whose log entry only advances the replicated clock. The leader proposes it
    /// to trigger pending expirations when there are no other writes. It is encoded as a compaction
    /// to revision 0, which every release rejects harmlessly.
    public static let timePasses = Operation.compact(Revision(0))
  }
}

/// An operation on the client session table (§6.3). These operations have no sequence number, so
/// they are not deduplicated. A retried `open` may create a second session, which is harmless
/// because the unused one expires.
public enum SessionOperation: Hashable, Sendable {
  /// Opens a session whose ID is this command's log index. The session expires when it has been
  /// idle for more than `timeToLive` milliseconds, measured by the timestamps in the Raft log.
  case open(timeToLive: UInt64)
  /// Resets the session's idle timer.
  case renew(UInt64)
  case close(UInt64)
}

/// Writes one key.
public struct Put: Hashable, Sendable {
  public var key: Bytes
  public var value: Bytes
  public var lease: LeaseID?
  /// Whether to return the previous key-value pair.
  public var wantsPrevious: Bool
  /// For an imported key, the create revision and version to store instead of newly assigned ones.
  package var origin: ImportedKeyMetadata?

  public init(key: Bytes, value: Bytes, lease: LeaseID? = nil, wantsPrevious: Bool = false) {
    self.key = key
    self.value = value
    self.lease = lease
    self.wantsPrevious = wantsPrevious
  }
}

/// Deletes the keys of a range.
public struct Delete: Hashable, Sendable {
  public var range: KeyRange
  /// Whether to return the deleted key-value pairs.
  public var wantsPrevious: Bool

  public init(range: KeyRange, wantsPrevious: Bool = false) {
    self.range = range
    self.wantsPrevious = wantsPrevious
  }
}

/// An atomic conditional update. Runs the `success` steps in order if every comparison holds,
/// otherwise the `failure` steps, all at one revision.
public struct Transaction: Hashable, Sendable {
  public var compare: [Comparison]
  public var success: [Step]
  public var failure: [Step]

  public init(compare: [Comparison], success: [Step], failure: [Step]) {
    self.compare = compare
    self.success = success
    self.failure = failure
  }

  /// One operation in a transaction branch.
  public enum Step: Hashable, Sendable {
    case put(Put)
    case delete(Delete)
    case range(RangeQuery)
    indirect case transaction(Transaction)
  }
}

/// A condition on every key of a range. A key that does not exist has version, revisions and lease
/// 0; a comparison of its value never holds.
public struct Comparison: Hashable, Sendable {
  /// A comparison operator.
  public enum Relation: UInt8, Hashable, Sendable {
    case equal = 0
    case notEqual = 1
    case less = 2
    case greater = 3
  }
  /// The key property to compare, and the value to compare it with.
  public enum Target: Hashable, Sendable {
    case version(UInt64)
    case createRevision(Revision)
    case modRevision(Revision)
    case value(Bytes)
    case lease(UInt64)
  }

  public var range: KeyRange
  /// The operator, with the key's property on the left and `target` on the right.
  public var relation: Relation
  public var target: Target

  public init(range: KeyRange, relation: Relation, target: Target) {
    self.range = range
    self.relation = relation
    self.target = target
  }
}

/// The result of applying a command.
public struct CommandResult: Hashable, Sendable {
  /// The store's revision after the command.
  public let revision: Revision
  public let outcome: Outcome

  public init(revision: Revision, outcome: Outcome) {
    self.revision = revision
    self.outcome = outcome
  }

  /// The operation-specific part of a command's result.
  public enum Outcome: Hashable, Sendable {
    case put(previous: KeyValue?)
    case deleted(count: UInt64, previous: [KeyValue])
    case transaction(TransactionResult)
    case compacted
    /// The session that was opened, renewed or closed.
    case session(UInt64)
    /// The lease that was granted or revoked.
    case lease(LeaseView)
    /// The full TTL of each lease in the request, or 0 for a lease that no longer exists.
    case renewed([UInt64])
    /// The key's value after the increment.
    case added(Int64)
    case settled(IdempotentWriteStatus)
    /// The service address table was updated as requested.
    case serviceChanged
    case authChanged
    case quotaChanged
    /// The command was rejected and changed nothing. If the reason is
    /// `StoreRejection.responseForgotten`, however, an earlier attempt of the same command was
    /// applied.
    case refused(StoreRejection)
  }
}

/// The result of a transaction.
public struct TransactionResult: Hashable, Sendable {
  /// Whether every comparison held.
  public let succeeded: Bool
  /// One result for each step of the branch that was taken.
  public let steps: [StepResult]

  public init(succeeded: Bool, steps: [StepResult]) {
    self.succeeded = succeeded
    self.steps = steps
  }

  /// The result of one transaction step.
  public enum StepResult: Hashable, Sendable {
    case put(previous: KeyValue?)
    case deleted(count: UInt64, previous: [KeyValue])
    case range(RangeResult)
    indirect case transaction(TransactionResult)
  }
}
