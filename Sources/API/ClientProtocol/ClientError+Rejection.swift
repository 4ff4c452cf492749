internal import BinaryCodec
internal import Determinism

extension ClientError {
  /// Converts a state machine rejection into a client error. The rejected request itself changed
  /// nothing.
  public init(_ rejection: StoreRejection) {
    let (code, message): (Code, String) =
      switch rejection {
      case .compacted(let oldest):
        (.compacted, "the requested revision was compacted; the oldest kept is \(oldest.number)")
      case .futureRevision(let current):
        (.futureRevision, "that revision does not exist yet; the newest is \(current.number)")
      case .duplicateKey: (.badRequest, "the transaction writes the same key more than once")
      case .sessionExpired:
        (.sessionExpired, "the session is unknown or has expired; open a new one")
      case .staleSequence(let last):
        (.badRequest, "this session has already used sequence number \(last); use a higher one")
      case .responseForgotten(let revision):
        (.badRequest, "already applied at revision \(revision.number); its response was not kept")
      case .tooManySessions(let limit):
        (.overloaded, "the limit of \(limit) sessions is reached; retry after some have expired")
      case .responseTooLong(let limit):
        (.tooLarge, "the response would exceed \(limit) bytes; use a smaller range or a limit")
      case .comparesTooMuch(let limit): (.tooLarge, Self.comparesTooMuch(limit))
      case .leaseNotFound(let lease):
        (.leaseNotFound, "the lease \(lease.number) does not exist; grant one first")
      case .lockLost:
        (.lockLost, "the fencing token is stale: the lock was released, or has another holder")
      case .leaseExists(let lease): (.leaseExists, "lease \(lease.number) already exists")
      case .tooManyLeases(let limit):
        (.overloaded, "the lease quota (at most \(limit)) is used up; revoke some, or retry later")
      case .notANumber: (.notANumber, "the key's value is not an integer; nothing was added")
      case .numberTooLarge: (.notANumber, "the sum does not fit into 64 bits; nothing was added")
      case .keyReused:
        (.operationDiffers, "this Idempotency-Key was used for another write; use a new one")
      case .settled:
        (.settled, "this Idempotency-Key was already marked as not applied; retry with a new one")
      case .tooManyOperations(let wait):
        (
          .overloaded,
          "too many Idempotency-Keys; retry when the oldest expires in \(wait / 1000 + 1) s"
        )
      case .quotaExceeded(let quota): (.quotaExceeded, Self.exceeds(quota))
      case .tooManyQuotas(let limit): (.badRequest, "there are \(limit) quotas; remove one first")
      case .serviceNotFound: (.notFound, "no such service address; see `kvctl address ls`")
      case .serviceConflict: (.badRequest, Self.serviceConflict)
      case .servicePinned(let node): (.badRequest, Self.servicePinned(to: node))
      case .serviceUnsettled: (.compareFailed, Self.serviceUnsettled)
      case .serviceNeedsNoQuorum: (.badRequest, Self.serviceNeedsNoQuorum)
      case .addressChangedOrReleasing: (.compareFailed, Self.addressChangedOrReleasing)
      case .tooManyServices(let limit):
        (.badRequest, "the limit of \(limit) \(Self.servicesLimitReached)")
      case .notSignedIn:
        (.unauthenticated, "authentication is required; use `kvctl login` or `curl -u NAME`")
      case .signInAgain:
        (.unauthenticated, "the user was removed or the password changed; log in again")
      case .forbidden(let privilege): (.permissionDenied, privilege.denialMessage)
      case .auth(let error): error.codeAndMessage
      case .malformed:
        (
          .badRequest,
          "this request needs a higher cluster feature level; run `kvctl cluster upgrade` once "
            + "every node runs the new version"
        )
      }
    let cause: Cause? =
      if case .tooManyOperations = rejection { .idempotencyKey } else {
        rejection == .notSignedIn ? .credentialsMissing : nil
      }
    self.init(
      code, message, outcome: Self.outcome(of: rejection), retryable: rejection.isTemporary,
      cause: cause)
  }

  private static var servicesLimitReached: String {
    "service addresses or balancers is reached: remove one first"
  }

  /// Returns whether the write in a rejected request is known to have been applied.
  private static func outcome(of rejection: StoreRejection) -> Outcome {
    switch rejection {
    // The first request with this sequence number applied the write.
    case .responseForgotten: .applied
    // An earlier request with this sequence number may have been applied.
    case .staleSequence: .unknown
    case .compacted, .futureRevision, .duplicateKey, .sessionExpired, .tooManySessions,
      .responseTooLong, .leaseNotFound, .malformed, .lockLost, .leaseExists, .tooManyLeases,
      .notANumber, .numberTooLarge, .keyReused, .settled, .tooManyOperations, .serviceNotFound,
      .tooManyServices, .serviceConflict, .addressChangedOrReleasing, .notSignedIn, .signInAgain,
      .forbidden,
      .auth, .servicePinned, .serviceUnsettled, .serviceNeedsNoQuorum,
      .comparesTooMuch, .quotaExceeded, .tooManyQuotas:
      .notApplied
    }
  }

  private static func comparesTooMuch(_ limit: UInt64) -> String {
    "the comparisons and reads of old revisions could scan more than \(limit) keys or versions (a "
      + "large compared value counts as several); use fewer or smaller ranges, read old revisions "
      + "outside the transaction, or compare mod_revision with 'less'"
  }

  private static func exceeds(_ quota: Quota) -> String {
    let subject = "the write would exceed the quota of \(quota.prefix.quotedPrefix)"
    guard let size = quota.size else {
      return "\(subject) on the number of keys, \(quota.keys ?? 0); delete keys there, or have the "
        + "quota raised"
    }
    return "\(subject), \(SizeText.exact(size))\(size % 1024 == 0 && size > 0 ? "" : " bytes") "
      + "including history; delete keys there and wait for a compaction (kvctl compact, or "
      + "history.keep), or have the quota raised"
  }

  private static let serviceConflict =
    "a grouped address, a source address or a systemd unit can belong to only one service "
    + "address. The unit cannot be changed: remove the service address (`kvctl address rm`) and "
    + "add it again"

  private static let addressChangedOrReleasing =
    "the service address was changed concurrently, or one of its addresses is still being "
    + "released; try again"

  private static let serviceUnsettled =
    "the service address has no holder, or is moving or changing; pin it once `kvctl address ls` "
    + "shows it serving"

  private static let serviceNeedsNoQuorum =
    "hosts may take the service address without a quorum, so it cannot be pinned, lose an address "
    + "of its group, or gain a unit or the policy follow or leader; first set its quorum to "
    + "required, and let every host confirm that (see `kvctl address ls`)"

  private static func servicePinned(to node: UInt64) -> String {
    "the service address is pinned to node \(node); run `kvctl address unpin` first, with "
      + "`--host-is-off \(node)` if that node's host is off"
  }
}

extension StoreRejection {
  /// Whether the rejection is due to a capacity limit, so that a retry may succeed.
  public var isTemporary: Bool {
    switch self {
    case .tooManySessions, .tooManyLeases, .tooManyOperations: true
    case .compacted, .futureRevision, .duplicateKey, .sessionExpired, .staleSequence,
      .responseForgotten, .responseTooLong, .leaseNotFound, .malformed, .lockLost, .leaseExists,
      .notANumber, .numberTooLarge, .keyReused, .settled, .serviceNotFound, .tooManyServices,
      .serviceConflict, .addressChangedOrReleasing, .servicePinned, .serviceUnsettled,
      .serviceNeedsNoQuorum,
      .notSignedIn, .signInAgain, .forbidden, .auth, .comparesTooMuch, .quotaExceeded,
      .tooManyQuotas:
      false
    }
  }
}
