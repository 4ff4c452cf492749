internal import ClientProtocol
internal import ClientServices

extension GRPCStatus {
  static let noKey = etcd(.invalidArgument, "key is not provided")
  static let noSuchKey = etcd(.invalidArgument, "key not found")
  static let valueProvided = etcd(.invalidArgument, "value is provided")
  static let leaseProvided = etcd(.invalidArgument, "lease is provided")
  static let tooManySteps = etcd(.invalidArgument, "too many operations in txn request")
  static let duplicateKey = etcd(.invalidArgument, "duplicate key given in txn request")
  static let badSort = etcd(.invalidArgument, "invalid sort option")
  static let tooLarge = etcd(.invalidArgument, "request is too large")
  static let compacted = etcd(.outOfRange, "mvcc: required revision has been compacted")
  static let futureRevision = etcd(.outOfRange, "mvcc: required revision is a future revision")
  static let noSpace = etcd(.resourceExhausted, "mvcc: database space exceeded")
  static let tooManyRequests = etcd(.resourceExhausted, "too many requests")
  /// A lock's queue does not fit into one page, so its holder cannot be determined.
  static let queueTooLong = GRPCStatus(
    .resourceExhausted,
    "cannot determine the lock holder or election leader: too many or too large keys under "
      + "this name; use a name that is not a prefix of other data"
  )
  static let noSuchLease = etcd(.notFound, "requested lease not found")
  static let leaseExists = etcd(.failedPrecondition, "lease already exists")
  static let leaseTTLTooLarge = etcd(.outOfRange, "too large lease TTL")
  static let noSuchMember = etcd(.notFound, "member not found")
  static let notLearner = etcd(.failedPrecondition, "can only promote a learner member")
  static let learnerNotReady = etcd(
    .failedPrecondition, "can only promote a learner member which is in sync with leader")
  static let notEnoughMembers = etcd(
    .failedPrecondition, "re-configuration failed due to not enough started members")
  static let peerURLExists = etcd(.failedPrecondition, "Peer URLs already exists")
  static let badMemberURLs = etcd(.invalidArgument, "given member URLs are invalid")
  static let noLeader = etcd(.unavailable, "no leader")
  static let leaderChanged = etcd(.unavailable, "leader changed")
  static let stopped = etcd(.unavailable, "server stopped")
  /// Ends a call that is safe to repeat after a drain. etcd's Go client repeats any call that fails
  /// with exactly this message (`isSafeRetryMutableRPC`).
  static let interrupted = GRPCStatus(.unavailable, "there is no connection available")
  static let timedOut = etcd(.unavailable, "request timed out")
  /// Avoids the code `unavailable`, which etcd's Go client retries: each retry costs an election.
  static let transferTimedOut = etcd(.unknown, "request timed out, leader transfer took too long")
  static let connectionLost = etcd(
    .unavailable, "request timed out, possibly due to connection lost")
  static let unhealthy = etcd(.unavailable, "unhealthy cluster")
  static let authNotEnabled = etcd(.failedPrecondition, "authentication is not enabled")
  static let noUserName = etcd(.invalidArgument, "user name is empty")
  static let noRoleName = etcd(.invalidArgument, "role name is empty")
  static let noSuchUser = etcd(.failedPrecondition, "user name not found")
  static let noSuchRole = etcd(.failedPrecondition, "role name not found")
  static let noPermission = etcd(.invalidArgument, "permission not given")
  static let forbidden = etcd(.permissionDenied, "permission denied")
  static let badToken = etcd(.unauthenticated, "invalid auth token")
  static let wrongPassword = etcd(
    .invalidArgument, "authentication failed, invalid user ID or password")

  static let unexpectedResponse = GRPCStatus(
    .internalError, "unexpected response from another node; check that all run the same version")
  static let previousTooLarge = GRPCStatus(
    .invalidArgument, "the previous values are too large for a response; omit prev_kv")
  static let keptValuesTooLarge = GRPCStatus(
    .invalidArgument,
    "the request and the values that ignore_value keeps exceed \(Limits.resolvedRequestBytes) "
      + "bytes; nothing was written; split the transaction")
  static let tooManyConflicts = GRPCStatus(
    .aborted,
    "all \(Limits.writeAttempts) attempts conflicted with concurrent changes to a key used "
      + "by ignore_value, ignore_lease or a lease comparison; nothing was written; try again"
  )
  static let compactedWhileReading = GRPCStatus(
    .aborted,
    "history was compacted during each of \(Limits.readAttempts) attempts to read the range; "
      + "read it in pages with a limit, or keep more history")

  static func responseTooLarge(_ limit: Int) -> GRPCStatus {
    GRPCStatus(
      .invalidArgument,
      "the response would exceed \(limit) bytes; use smaller ranges, a limit or keys_only")
  }

  /// Returns the status for a write that was applied but whose response could not be built. It uses
  /// UNKNOWN, so that clients neither retry the write nor treat it as rejected.
  static func applied(at revision: Revision, succeeded: Bool, but cause: GRPCStatus) -> GRPCStatus {
    GRPCStatus(
      .unknown,
      "the request was applied at revision \(revision.number) (succeeded: \(succeeded)) and must "
        + "not be repeated, but the keys for its response could not be read: \(cause.summary)")
  }

  init(denial error: ClientError, hasCredential: Bool) {
    self = hasCredential ? GRPCStatus(error) : .noUserName
  }

  /// Whether the call was rejected by a limit or for its credentials.
  var isRejection: Bool {
    code == .resourceExhausted || code == .unauthenticated
      || (code == .invalidArgument && (self == .noUserName || self == .wrongPassword))
  }

  /// The message without the `etcdserver:` prefix, for embedding in another error. Some clients
  /// match etcd's messages by substring and would misclassify the outer error.
  private var summary: Substring { message.trimmingPrefix("etcdserver: ") }

  /// Maps a node error to etcd's status. Requests that may have been applied map to `unavailable`,
  /// which implies nothing about the outcome.
  init(_ error: ClientError) {
    // etcd has a specific message for each auth error, and clients compare the full text.
    if let authError = AuthChangeError.allCases.first(where: { ClientError(.auth($0)) == error }) {
      self = GRPCStatus(authError)
      return
    }
    switch error.code {
    // A non-retryable `noQuorum` means that a membership change was rejected because it would lose
    // the quorum. etcd reports that as "unhealthy cluster".
    case .noQuorum where error.outcome == .notApplied && !error.retryable: self = .unhealthy
    case .notLeader, .noQuorum: self = error.outcome == .unknown ? .timedOut : .noLeader
    case .timeout: self = .timedOut
    case .overloaded: self = .tooManyRequests
    case .diskFull, .memoryFull: self = .noSpace
    case .quotaExceeded: self = GRPCStatus(.resourceExhausted, error.message)
    case .stopping where error.isSuperseded: self = GRPCStatus(.unavailable, error.message)
    case .stopping where error == .interrupted: self = .interrupted
    case .starting, .stopping: self = .stopped
    case .transferring: self = .leaderChanged
    case .transferFailed: self = error.retryable ? .timedOut : .transferTimedOut
    case .connectionLost: self = .connectionLost
    case .changeUnderWay: self = .unhealthy
    case .tooLarge: self = error == .queueTooLong ? .queueTooLong : .tooLarge
    case .compacted: self = .compacted
    case .futureRevision: self = .futureRevision
    case .leaseNotFound: self = .noSuchLease
    case .leaseExists: self = .leaseExists
    case .notFound: self = GRPCStatus(.notFound, error.message)
    case .badRequest, .methodNotAllowed, .notANumber:
      self = GRPCStatus(.invalidArgument, error.message)
    case .unauthenticated: self = .badToken
    case .permissionDenied: self = .forbidden
    case .alreadyExists, .compareFailed, .sessionExpired, .locked, .lockLost, .operationDiffers,
      .settled:
      self = GRPCStatus(.failedPrecondition, error.message)
    case .internalError: self = GRPCStatus(.internalError, error.message)
    }
  }

  init(_ rejection: StoreRejection) {
    switch rejection {
    case .duplicateKey: self = .duplicateKey
    case .tooManyLeases: self = GRPCStatus(.resourceExhausted, ClientError(rejection).message)
    case .responseTooLong: self = .previousTooLarge
    case .compacted, .futureRevision, .sessionExpired, .staleSequence, .responseForgotten,
      .tooManySessions, .leaseNotFound, .lockLost, .leaseExists,
      .notANumber, .numberTooLarge, .keyReused, .settled, .tooManyOperations,
      .serviceNotFound, .tooManyServices, .serviceConflict, .addressChangedOrReleasing,
      .notSignedIn, .serviceNeedsNoQuorum,
      .signInAgain, .forbidden, .servicePinned, .serviceUnsettled, .comparesTooMuch, .quotaExceeded,
      .tooManyQuotas:
      self.init(ClientError(rejection))
    case .auth(let error): self.init(error)
    case .malformed:
      self = .init(
        .unimplemented,
        "the cluster's feature level is too low for this request; run `kvctl cluster upgrade` first"
      )
    }
  }

  private init(_ error: AuthChangeError) {
    switch error {
    case .userExists: self = .etcd(.failedPrecondition, "user name already exists")
    case .noSuchUser: self = .noSuchUser
    case .roleExists: self = .etcd(.failedPrecondition, "role name already exists")
    case .noSuchRole: self = .noSuchRole
    case .roleNotGranted: self = .etcd(.failedPrecondition, "role is not granted to the user")
    case .permissionNotGranted:
      self = .etcd(.failedPrecondition, "permission is not granted to the role")
    case .noRoot: self = .etcd(.failedPrecondition, "root user does not exist")
    case .rootLacksRole: self = .etcd(.failedPrecondition, "root user does not have root role")
    case .rootIsNeeded, .emptyRange: self = .etcd(.invalidArgument, "invalid auth management")
    case .rootLacksPassword, .tooMany, .badName:
      self = GRPCStatus(.invalidArgument, ClientError(.auth(error)).message)
    }
  }
}
