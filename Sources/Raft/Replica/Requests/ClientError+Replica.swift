internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftCore
internal import RaftTypes
internal import WriteAheadLog

// The errors that a replica responds with.
extension ClientError {
  /// Creates a retryable error for a request that was not applied.
  static func transient(_ code: Code, _ message: String, leader: LeaderHint? = nil) -> Self {
    ClientError(code, message, outcome: .notApplied, retryable: true, leader: leader)
  }

  private static func unknown(_ code: Code, _ message: String) -> Self {
    ClientError(code, message, outcome: .unknown, retryable: false)
  }

  static let tooManyRequests = transient(.overloaded, "too many requests in progress; retry later")
  static let tooManyScans = transient(.overloaded, "too many range reads in progress; retry later")
  static let leaderOverloaded = transient(.overloaded, "the leader is overloaded; retry later")
  static let overtaken = transient(
    .connectionLost,
    "the write did not reach the leader's log, and a later pipelined write may have been "
      + "applied; send it again if their order does not matter")
  static let pipelineStalled = transient(
    .timeout,
    "the write timed out while it waited for the leader or for other pipelined writes; retry")
  static let noQuorum = transient(
    .noQuorum,
    "no leader: a majority of the voters must be running, connected and able to vote; see `kvctl "
      + "status`")
  static let noLeaderInTime = transient(
    .noQuorum,
    "the timeout expired before a leader received the request; allow more time (--timeout or "
      + "timeout_ms), and see `kvctl status` if this recurs"
  )
  static let isolated = transient(
    .noQuorum,
    "this node has had no leader for ten seconds, so its copy of the RBAC permissions may be "
      + "out of date; use another node"
  )
  static let staleStateWithoutLeader = transient(
    .noQuorum,
    "this node has no record of a clean stop and has had no leader since it started, so its state "
      + "may be older than what it served before; use another node, or start a majority of the "
      + "voters")
  static let corruptState = transient(
    .starting, "this node's state is corrupt and is being replaced; use another node")
  static let snapshotNotCommitted = unknown(
    .timeout,
    "the snapshot has not begun, because a majority of the voters is not storing log entries; see "
      + "`kvctl status` for disks that are full or do not respond")
  static let needsSubscription = badRequest("a watch must be sent as a streaming request")
  static let callerNotAllowed = badRequest("a client cannot specify the caller of a command")
  static let forwardedIDNotAllowed = badRequest(
    "a client cannot mark a command as forwarded; encode it with `Command.encoded()`")
  static let logReplaced = unknown(
    .connectionLost,
    "the leader's snapshot replaced the log; the request may or may not have been applied")

  static func notLeader(_ leader: LeaderHint?) -> Self {
    transient(
      .notLeader,
      "this node is not the leader; send the request to the leader (see `kvctl status`)",
      leader: leader)
  }

  static func diskFull(lacking shortage: SpaceShortage) -> Self {
    transient(
      .diskFull,
      "the leader's disk is full\(shortage.explanation); nothing was lost, and writes resume once "
        + "there is space")
  }

  // `snapshotDiskFull` and `snapshotFailed` are not retryable, because clients would otherwise
  // retry silently until an operator frees disk space.
  static func snapshotDiskFull(_ node: NodeID, _ shortage: SpaceShortage) -> Self {
    let cause = shortage == .bytes ? "its disk is full" : "\(shortage)"
    return ClientError(
      .diskFull, "node \(node.number) cannot write a snapshot: \(cause); \(shortage.remedy)",
      outcome: .notApplied, retryable: false)
  }

  static func snapshotFailed(_ node: NodeID) -> Self {
    ClientError(
      .diskFull,
      "node \(node.number) could not write the snapshot; see its log for the cause, and free up "
        + "disk space if needed", outcome: .notApplied, retryable: false)
  }

  static let memoryFull = ClientError(
    .memoryFull,
    "the leader has reached its memory.limit: delete keys and compact their history (kvctl "
      + "compact --keep 1), or raise the limit; reads and deletions still work",
    outcome: .notApplied, retryable: false)

  static func upgradeRequired(from level: FeatureLevel) -> Self {
    transient(.starting, "this node \(level.upgradeDemand)")
  }

  static let heavyUser = ClientError(
    .memoryFull,
    "this user's writes have nearly filled the leader's memory.limit, and more of them would "
      + "shorten the other users' history; an administrator can run kvctl compact, lower "
      + "history.keep or raise the limit", outcome: .notApplied, retryable: false)

  // MARK: Interrupted calls

  static func stopping(during call: InFlightCall, leader: LeaderHint?) -> Self {
    let isUnknown = call.mayHaveHadEffect
    return ClientError(
      .stopping, "this node is stopping; use another node",
      outcome: isUnknown ? .unknown : .notApplied, retryable: !(isUnknown && call.isWrite),
      leader: leader)
  }

  /// Returns the error for a timed-out request, based on the processing stage that it reached.
  /// - Parameter electionTimeout: How long a leadership transfer request must have waited for a
  ///   leader before the error reports a loss of quorum. A shorter wait may only mean that another
  ///   transfer was in progress.
  static func timeout(of call: InFlightCall, electionTimeout: TimeSpan) -> Self {
    if case .services(let request) = call.call.request, request.isForThisHost {
      return unknown(
        .timeout,
        "the host has not confirmed in time, but still may; see kvctl address ls, check that "
          + "vipguard runs, and repeat")
    }
    switch call.stage {
    case .queued(let since):
      guard case .transferLeadership = call.call.request else { return .noQuorum }
      return call.deadline < since + electionTimeout ? .noLeaderInTime : .noQuorum
    case .proposed, .reading, .collectingStatus:
      let message = "no response in time: the leader may have lost its quorum; retry"
      return call.stage == .proposed && call.isWrite
        ? unknown(.timeout, message) : transient(.timeout, message)
    case .scanning: return BackgroundKVStoreJob.timeoutError
    case .ready(let index):
      return transient(
        .timeout,
        "this node has not applied log index \(index.number) yet; retry, or use another node")
    case .appended, .forwarded:
      return unknown(
        .timeout,
        """
        the request was not confirmed in time and may or may not take effect; check its result \
        before retrying
        """
      )
    case .transferring, .awaitingSuccessor, .snapshotting:
      return ClientError(
        .timeout,
        "the request timed out, but the operation is still in progress; see `kvctl status`",
        outcome: .unknown, retryable: true)
    }
  }

  static func linkLost(during call: InFlightCall) -> Self {
    ClientError(
      .connectionLost,
      "the connection to the leader broke: the request may or may not have taken effect",
      outcome: call.hasEffect ? .unknown : .notApplied, retryable: !call.isWrite)
  }

  static func leaderChanged(during call: InFlightCall, _ leader: LeaderHint?) -> Self {
    ClientError(
      .connectionLost,
      "the leader changed before it responded; the request may or may not have been applied",
      outcome: .unknown, retryable: !call.isWrite, leader: leader)
  }

  static func unreadableCall(_ cause: BinaryDecodingError) -> Self {
    badRequest(
      "cannot decode the forwarded request (\(cause)); check that all nodes run the same version")
  }

  static func unreadableResponse(_ cause: BinaryDecodingError) -> Self {
    unknown(
      .internalError,
      "cannot decode the leader's response (\(cause)); check that all nodes run the same version")
  }

  // MARK: Leadership and membership

  static func notVoter(_ node: NodeID) -> Self {
    badRequest("node \(node.number) is not a voter: see `kvctl member ls`")
  }

  /// The error for a leadership transfer to a node that is unfit to lead. `target` is nil if the
  /// request named no node.
  static func unfitSuccessor(_ target: NodeID?) -> Self {
    badRequest(
      (target.map { "node \($0.number)" } ?? "every reachable follower")
        + " would give up leadership at once: it is a witness, is drained, has a full or hung "
        + "disk or an invalid certificate, accepts no clients, or cannot hold the virtual IP; see "
        + "`kvctl status` for a node that can lead")
  }

  static func transferUnconfirmed(by target: NodeID) -> Self {
    unknown(
      .transferFailed,
      "node \(target.number) has not responded to the leadership transfer; see `kvctl status`")
  }

  /// Not retryable, because each attempt deposes the leader and the target may lose again.
  static func transferLost(by target: NodeID, to winner: NodeID, _ leader: LeaderHint?) -> Self {
    ClientError(
      .transferFailed,
      "node \(target.number) did not win the election, and node \(winner.number) is the leader; "
        + "see `kvctl status`", outcome: .notApplied, retryable: false, leader: leader)
  }

  static func transferAbandoned(_ leader: LeaderHint?) -> Self {
    transient(
      .transferFailed,
      "the target node is unreachable, or did not catch up in time: see `kvctl status`",
      leader: leader)
  }

  /// Converts a rejected membership change to a client error. Returns nil for `notLeader`, because
  /// the request is then retried once a leader is known.
  init?(_ rejection: RejectedMembershipChange, leader: LeaderHint?) {
    switch rejection.reason {
    case .notLeader: return nil
    case .changeUnderWay:
      self = .transient(
        .changeUnderWay, "a change of membership or leadership is in progress; retry shortly",
        leader: leader)
    case .alreadyMember(let node):
      self = .badRequest("node \(node.number) is already a member: see `kvctl member ls`")
    case .notMember(let node):
      self = .badRequest("node \(node.number) is not a member: see `kvctl member ls`")
    case .alreadyVoter(let node): self = .badRequest("node \(node.number) is already a voter")
    case .notVoter(let node): self = .notVoter(node)
    case .lastVoter(let node):
      self = .badRequest(
        "node \(node.number) is the last voter: add another one first with `kvctl member add`")
    case .addressTaken(let node):
      self = .badRequest("node \(node.number) already uses that address; choose another one")
    case .tooManyMembers:
      self = .badRequest(
        "the cluster has the maximum number of members: remove one first with `kvctl member remove`"
      )
    case .wouldLoseQuorum(let unavailable):
      let list = unavailable.map { "\($0.number)" }.joined(separator: ", ")
      let subject = unavailable.count == 1 ? "node \(list) is" : "nodes \(list) are"
      let cause =
        unavailable.isEmpty ? "the voters respond too slowly" : subject + " down or behind"
      self = ClientError(
        .noQuorum,
        "the change would leave the cluster without a quorum, because \(cause); nothing was "
          + "changed. Start or remove failed members first: see `kvctl status`",
        outcome: .notApplied, retryable: false)
    }
  }
}
