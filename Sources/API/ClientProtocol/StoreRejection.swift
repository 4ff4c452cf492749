/// The reason the state machine rejected a request. Deterministic across replicas.
public enum StoreRejection: Error, Hashable, Sendable {
  /// The requested revision is older than `oldest`, the oldest one retained.
  case compacted(oldest: Revision)
  /// The requested revision does not exist yet.
  case futureRevision(current: Revision)
  /// The transaction writes a key twice.
  case duplicateKey
  /// The session is unknown or has expired; nothing was done.
  case sessionExpired
  /// The session has already used the later sequence number `last`. Whether this request was ever
  /// applied is unknown.
  case staleSequence(last: UInt64)
  /// This sequence number was already applied at the given revision, but its response was too large
  /// to cache.
  case responseForgotten(Revision)
  /// The session limit is reached. Retry after some sessions have expired.
  case tooManySessions(limit: UInt64)
  /// The requested previous values exceed `limit` bytes. Retry without them.
  case responseTooLong(limit: UInt64)
  /// The transaction's comparisons and reads of old revisions could scan more than `limit` keys or
  /// versions. A large compared value counts as several keys.
  case comparesTooMuch(limit: UInt64)
  /// The lease does not exist.
  case leaseNotFound(LeaseID)
  /// The lock that guards the write was released or has another holder.
  case lockLost
  /// A lease with this ID already exists.
  case leaseExists(LeaseID)
  /// The lease limit is reached.
  case tooManyLeases(limit: UInt64)
  /// The key's value is not an integer.
  case notANumber
  /// The sum does not fit into 64 bits.
  case numberTooLarge
  /// The idempotency key was already used for a different write.
  case keyReused
  /// A client canceled the write with this idempotency key (`Command.Operation.settle`) and was
  /// promised that it would never be applied.
  case settled
  /// The idempotency key table is full. The oldest key expires in `wait` milliseconds.
  case tooManyOperations(wait: UInt64)
  /// There is no such service address.
  case serviceNotFound
  /// The service address limit is reached.
  case tooManyServices(limit: UInt64)
  /// A grouped IP address or the systemd unit already belongs to another service address, or the
  /// request tried to change the group or unit of an existing service address.
  case serviceConflict
  /// The definition has changed since it was read, or it needs an address whose release another
  /// holder has yet to confirm. Read it again and retry.
  case addressChangedOrReleasing
  /// The service address is pinned to the node with this ID, which rules out the change.
  case servicePinned(node: UInt64)
  /// The service address cannot be pinned, because it has no holder or is moving or changing.
  case serviceUnsettled
  /// Hosts may take the service address without a quorum, which rules out the change.
  case serviceNeedsNoQuorum
  /// The write would exceed this quota. Of its limits, only the exceeded one is set.
  indirect case quotaExceeded(Quota)
  /// The limit on the number of quotas is reached.
  case tooManyQuotas(limit: UInt64)
  /// Authentication is required, but the request is anonymous.
  case notSignedIn
  /// The user was removed or the password has changed.
  case signInAgain
  /// The caller lacks this privilege.
  case forbidden(Privilege)
  /// A change to users or roles was rejected.
  case auth(AuthChangeError)
  /// The bytes do not decode as a command that this version supports.
  case malformed
}
