public import RaftTypes

/// A rejected or failed request, including whether the request took effect.
public struct ClientError: Error, Hashable, Sendable {
  /// The kind of error. The raw value is the name used in JSON.
  public enum Code: String, CaseIterable, Hashable, Sendable {
    case notLeader = "not_leader"
    case noQuorum = "no_quorum"
    case timeout = "timeout"
    case overloaded = "overloaded"
    case diskFull = "disk_full"
    case memoryFull = "memory_full"
    case starting = "starting"
    case stopping = "stopping"
    case transferring = "leadership_transfer"
    case transferFailed = "transfer_failed"
    case changeUnderWay = "change_under_way"
    case connectionLost = "connection_lost"
    case tooLarge = "too_large"
    case badRequest = "bad_request"
    case notFound = "not_found"
    case compareFailed = "compare_failed"
    case compacted = "compacted"
    case futureRevision = "future_revision"
    case sessionExpired = "session_expired"
    case leaseNotFound = "lease_not_found"
    case leaseExists = "lease_exists"
    case locked = "locked"
    case lockLost = "lock_lost"
    case notANumber = "not_a_number"
    case operationDiffers = "operation_differs"
    case settled = "settled"
    case unauthenticated = "unauthenticated"
    case permissionDenied = "permission_denied"
    case alreadyExists = "already_exists"
    case methodNotAllowed = "method_not_allowed"
    case internalError = "internal_error"
    case quotaExceeded = "quota_exceeded"
  }
  /// Whether the request took effect. `notApplied` guarantees that it will never be applied later.
  public enum Outcome: String, CaseIterable, Hashable, Sendable {
    case notApplied = "not_applied"
    case applied = "applied"
    case unknown = "unknown"
  }

  public let code: Code
  /// Stores `cause`. Declared directly after the one-byte `code`, so that it fits into alignment
  /// padding and does not enlarge the struct.
  private var causeStorage = EqualityIgnoredCause()
  /// A one-sentence explanation for the user, including the next step.
  public let message: String
  public let outcome: Outcome
  /// Whether the same request may succeed if it is sent again later.
  public let retryable: Bool
  /// The current leader, if known to the responding node.
  public let leader: LeaderHint?

  public init(
    _ code: Code, _ message: String, outcome: Outcome, retryable: Bool, leader: LeaderHint? = nil
  ) {
    self.code = code
    self.message = message
    self.outcome = outcome
    self.retryable = retryable
    self.leader = leader
  }

  package init(
    _ code: Code, _ message: String, outcome: Outcome, retryable: Bool, leader: LeaderHint? = nil,
    cause: Cause?
  ) {
    self.init(code, message, outcome: outcome, retryable: retryable, leader: leader)
    causeStorage.cause = cause
  }

  /// A more specific classification than `code`. Clients get it, but other nodes do not. Code that
  /// wraps this error in a new one must copy the cause.
  package var cause: Cause? { causeStorage.cause }

  /// Keeps the cause out of equality and hashing, which depend only on the public properties.
  private struct EqualityIgnoredCause: Hashable {
    var cause: Cause?

    static func == (_: Self, _: Self) -> Bool { true }
    func hash(into _: inout Hasher) {}
  }

  /// The node is not a cluster member. Unlike an outage, this needs operator action.
  package static let notMember = ClientError(
    .stopping, "this node was removed from the cluster, or has not been added; use another node",
    outcome: .notApplied, retryable: true)

  /// The error for a watch opened while a restarted node is still replaying its log.
  /// `WatchSubscription` waits and retries when it gets this error.
  package static let replayingLog = ClientError(
    .starting, "this node has restarted and is still applying its log; retry, or use another node",
    outcome: .notApplied, retryable: true)

  package static let tooManyWatches = ClientError(
    .overloaded, "too many watches on this node; close some, or use another node",
    outcome: .notApplied, retryable: true)

  /// The error for a membership change that may not wait (`ClientCall.waitsForTransfer`).
  package static let transferRequired = ClientError(
    .changeUnderWay, "leadership must move before this membership change; retry shortly",
    outcome: .notApplied, retryable: true)

  /// Returns a non-retryable error for invalid input.
  package static func badRequest(_ message: String, cause: Cause? = nil) -> ClientError {
    ClientError(.badRequest, message, outcome: .notApplied, retryable: false, cause: cause)
  }
}

/// The leader's ID and client address.
public struct LeaderHint: Hashable, Sendable {
  public let id: NodeID
  /// The leader's client API endpoint, as `host:port`.
  public let client: String

  public init(id: NodeID, client: String) {
    self.id = id
    self.client = client
  }
}
