public import BinaryCodec
public import RaftTypes

/// Makes a write exactly-once: the state machine answers a repeated sequence of a session with the
/// first answer (§6.3).
public struct SessionStamp: Hashable, Sendable {
  public let session: UInt64
  /// Grows by one with each new request of the session.
  public let sequence: UInt64

  public init(session: UInt64, sequence: UInt64) {
    self.session = session
    self.sequence = sequence
  }
}

/// One write transaction, as it stands in the log.
public struct Command: Hashable, Sendable {
  public var stamp: SessionStamp?
  /// Under which it is done once.
  public var key: OperationKey?
  /// Done only while that holder has the lock.
  public var lock: LockGuard?
  /// Who asked for it; nil: nobody said.
  public var caller: Caller?
  public var operation: Operation

  public init(
    _ operation: Operation, stamp: SessionStamp? = nil, key: OperationKey? = nil,
    lock: LockGuard? = nil, caller: Caller? = nil
  ) {
    self.operation = operation
    self.stamp = stamp
    self.key = key
    self.lock = lock
    self.caller = caller
  }

  /// From which level on members know what it says.
  public var level: Level {
    let least = caller != nil ? Level(3) : key != nil || lock != nil ? Level(2) : .first
    return max(least, operation.traits.level)
  }

  /// What the command does.
  public enum Operation: Hashable, Sendable {
    case put(Put)
    case delete(Delete)
    case transaction(Transaction)
    /// Forget the history before this revision.
    case compact(Revision)
    /// Revisions go on behind this one, unless they are further already; what lies before it counts
    /// as compacted then. For clients that remember the revisions of another store.
    case raiseRevision(Revision)
    case session(SessionOperation)
    case lease(LeaseOperation)
    /// Puts a key with a lease of its own, of so many milliseconds, that nobody renews. From level
    /// 4 the put's `lease` is the ID that the new lease should have.
    case putFor(Put, timeToLive: UInt64)
    case add(Addition)
    /// Gives a lock back: ends the lease of the holder that the guard names.
    case release(LockGuard)
    /// Decide what became of the write of this name, which was first sent so many milliseconds ago:
    /// if it was not done by now, it never will be.
    case settle(Bytes, sentAgo: UInt64)
    /// Defines service addresses, and says who holds them.
    case service(ServiceOperation)
    /// Changes who may do what: all of these, or none.
    case rights([RightsChange])

    /// Moves the log's time on, and nothing else: a compaction that every version refuses. A leader
    /// proposes it when something in the state is over and nobody writes.
    public static let timePasses = Operation.compact(Revision(0))
  }
}

/// What a client asks of the session table (§6.3). Never stamped itself: a session opened twice by
/// a retry is never used and expires.
public enum SessionOperation: Hashable, Sendable {
  /// A new session; its id is the log index of this command. It expires when the log's time has
  /// moved on by more than `timeToLive` milliseconds since its last use.
  case open(timeToLive: UInt64)
  /// Counts as a use.
  case renew(UInt64)
  case close(UInt64)
}

/// Writes one key.
public struct Put: Hashable, Sendable {
  public var key: Bytes
  public var value: Bytes
  public var lease: LeaseID?
  /// Answer with the key as it stood before.
  public var wantsPrevious: Bool
  /// Replaces the create revision and version that the key would get. Needs level 4.
  package var origin: KeyOrigin?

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
  /// Answer with the keys as they stood before.
  public var wantsPrevious: Bool

  public init(range: KeyRange, wantsPrevious: Bool = false) {
    self.range = range
    self.wantsPrevious = wantsPrevious
  }
}

/// If every comparison holds, `success` is done in order, else `failure`; all of it at one
/// revision.
public struct Transaction: Hashable, Sendable {
  public var compare: [Comparison]
  public var success: [Step]
  public var failure: [Step]

  public init(compare: [Comparison], success: [Step], failure: [Step]) {
    self.compare = compare
    self.success = success
    self.failure = failure
  }

  /// What a branch does at one place.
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
  /// How a property and the target must stand to each other.
  public enum Relation: UInt8, Hashable, Sendable {
    case equal = 0
    case notEqual = 1
    case less = 2
    case greater = 3
  }
  /// Which property is compared, and with what.
  public enum Target: Hashable, Sendable {
    case version(UInt64)
    case createRevision(Revision)
    case modRevision(Revision)
    case value(Bytes)
    case lease(UInt64)
  }

  public var range: KeyRange
  /// The key's property stands in this relation to `target`: property `relation` target.
  public var relation: Relation
  public var target: Target

  public init(range: KeyRange, relation: Relation, target: Target) {
    self.range = range
    self.relation = relation
    self.target = target
  }
}

/// What a command did.
public struct CommandResult: Hashable, Sendable {
  /// The store's revision after it.
  public let revision: Revision
  public let outcome: Outcome

  public init(revision: Revision, outcome: Outcome) {
    self.revision = revision
    self.outcome = outcome
  }

  /// What became of it, by operation.
  public enum Outcome: Hashable, Sendable {
    case put(previous: KeyValue?)
    case deleted(count: UInt64, previous: [KeyValue])
    case transaction(TransactionResult)
    case compacted
    /// The session that was opened, renewed or closed.
    case session(UInt64)
    /// The lease that was granted or ended.
    case lease(LeaseView)
    /// For each lease that was to be renewed its whole time, or 0: it is gone.
    case renewed([UInt64])
    /// The number that the key has now.
    case added(Int64)
    case settled(OperationFate)
    /// The table of service addresses is as it was asked for.
    case serviceChanged
    case rightsChanged
    /// Nothing was changed; but see `StoreRefusal.answerForgotten`.
    case refused(StoreRefusal)
  }
}

/// What a transaction did.
public struct TransactionResult: Hashable, Sendable {
  /// Whether every comparison held.
  public let succeeded: Bool
  /// One for each step of the branch that was taken.
  public let steps: [StepResult]

  public init(succeeded: Bool, steps: [StepResult]) {
    self.succeeded = succeeded
    self.steps = steps
  }

  /// What one step did or read.
  public enum StepResult: Hashable, Sendable {
    case put(previous: KeyValue?)
    case deleted(count: UInt64, previous: [KeyValue])
    case range(RangeResult)
    indirect case transaction(TransactionResult)
  }
}

/// Why the state machine refused; the same on every replica.
public enum StoreRefusal: Error, Hashable, Sendable {
  /// The revision asked for is older than `oldest`, the oldest still kept.
  case compacted(oldest: Revision)
  /// The revision asked for does not exist yet.
  case futureRevision(current: Revision)
  /// The transaction writes a key twice.
  case duplicateKey
  /// The session is unknown or has expired; nothing was done.
  case sessionExpired
  /// The session has used a later sequence, `last`, already; whether this one was ever done is not
  /// known.
  case staleSequence(last: UInt64)
  /// The same sequence was done before, at this revision; its answer was too long to be remembered.
  case answerForgotten(Revision)
  /// So many sessions exist already; try again when some have expired.
  case tooManySessions(limit: UInt64)
  /// The previous values that were asked for exceed so many bytes; ask without them.
  case answerTooLong(limit: UInt64)
  /// The comparisons of a transaction would have to look at more than so many keys.
  case comparesTooMuch(limit: UInt64)
  /// The lease does not exist.
  case leaseNotFound(LeaseID)
  /// Nobody or somebody else holds the lock that the write relied on.
  case lockLost
  /// There is a lease of that id already.
  case leaseExists(LeaseID)
  /// So many leases exist already.
  case tooManyLeases(limit: UInt64)
  /// The key's value is no whole number.
  case notANumber
  /// The sum does not fit into 64 bits.
  case numberTooLarge
  /// Another write came under the same name before.
  case keyReused
  /// The write of this name was settled as not done.
  case settled
  /// As many names are remembered as there is room for; the oldest goes in so many milliseconds.
  case tooManyOperations(wait: UInt64)
  /// There is no such service address.
  case serviceNotFound
  /// So many service addresses exist already.
  case tooManyServices(limit: UInt64)
  /// The group or unit belongs to another service address, or was to be changed.
  case serviceConflict
  /// Nobody said who asks, and everybody must.
  case notSignedIn
  /// The user is gone, or has another password by now.
  case signInAgain
  /// The caller lacks this right.
  case forbidden(Right)
  /// Who may do what was left as it is.
  case rights(RightsFault)
  /// The bytes are no command of this version.
  case malformed
}
