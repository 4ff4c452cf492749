public import BinaryCodec
public import RaftTypes

/// How fresh a read must be.
public enum Consistency: UInt8, Hashable, Sendable {
  /// Sees every write acknowledged before the read began (ReadIndex, §6.4).
  case linearizable = 0
  /// The same while clocks keep their bound: the leader trusts its lease. Off unless configured.
  case lease = 1
  /// Whatever this node has applied.
  case stale = 2
}

/// What a client asks of the node it is connected to, once its bytes are understood and within
/// limits.
public enum ClientRequest: Hashable, Sendable {
  /// An encoded `Command`: encoded once, where the request was parsed.
  case write(Bytes)
  case read(RangeQuery, Consistency)
  /// Hand leadership to `to`, or to the best follower.
  case transferLeadership(to: NodeID?)
  /// Propose a snapshot mark now and answer when this node has written the snapshot.
  case takeSnapshot
  case clusterStatus
  /// Answered once the first configuration of the change is committed; what follows is the leader's
  /// own to do, and `membership` shows it.
  case changeMembership(MembershipChange)
  /// Who belongs to the cluster, as the leader sees it.
  case membership
  /// Raise the cluster to this level, or to the leader's newest.
  case raiseLevel(to: Level?)
  /// Read what the state has beside the keys.
  case examine(Examination, Consistency)
  /// Changes as they come. Followed, never forwarded: any node can tell them.
  case watch(WatchQuery)
  /// One key, once it has changed after a revision. Followed, too.
  case awaitChange(RangeQuery, after: Revision)
  /// What the leader knows of the service addresses.
  case services(ServiceQuestion)
}

/// A request, and what it demands of the node that answers it.
public struct ClientCall: Hashable, Sendable {
  public var request: ClientRequest
  /// Do not answer from a state older than this (`X-Min-Index`).
  public var minIndex: LogIndex?
  /// Milliseconds the client will wait; after that it gets `timeout`, with outcome unknown for a
  /// write that was proposed.
  public var timeoutMilliseconds: UInt32
  /// Who asks; nil: nobody said. A node that passes the call on keeps it.
  public var caller: Caller?
  /// A watch stays open while there is no leader. Watches are never forwarded, so it is not
  /// encoded.
  package var waitsForLeader = false
  /// For a read-only transaction, which is not forwarded either.
  package var transactionConsistency = Consistency.linearizable

  public init(
    _ request: ClientRequest, minIndex: LogIndex? = nil, timeoutMilliseconds: UInt32,
    caller: Caller? = nil
  ) {
    self.request = request
    self.minIndex = minIndex
    self.caller = caller
    self.timeoutMilliseconds = timeoutMilliseconds
  }
}

/// The answer to a `ClientCall`.
public struct ClientReply: Hashable, Sendable {
  public let stamp: ReplyStamp
  public let body: Body

  public init(stamp: ReplyStamp, body: Body) {
    self.stamp = stamp
    self.body = body
  }

  /// The answer proper, by request.
  public enum Body: Hashable, Sendable {
    case written(CommandResult)
    case range(RangeResult)
    case transferred(to: NodeID)
    case snapshotTaken(LogPosition, bytes: UInt64)
    case status(ClusterStatus)
    case membership(MembershipView)
    /// The level that is in force now.
    case levelRaised(Level)
    case found(Finding)
    case services(ServiceAnswer)
    /// A watch has begun: everything after that revision will come.
    case watching(from: Revision)
    case changes([RevisionEvents])
    /// Everything up to there was told.
    case progress(Revision)
    case failed(ClientError)
  }
}

/// Where the answering node stood: the `X-…` headers of every reply.
public struct ReplyStamp: Hashable, Sendable {
  public let node: NodeID
  public let term: Term
  /// Applied index: a client that demands it again never travels back in time.
  public let index: LogIndex
  public let revision: Revision

  public init(node: NodeID, term: Term, index: LogIndex, revision: Revision) {
    self.node = node
    self.term = term
    self.index = index
    self.revision = revision
  }
}
