package import BinaryCodec
package import RaftTypes

/// How fresh a read must be.
public enum Consistency: UInt8, Hashable, Sendable {
  /// Sees every write acknowledged before the read began (ReadIndex, §6.4).
  case linearizable = 0
  /// Served under the leader lease; linearizable as long as clock drift stays within its bound.
  /// Disabled by default.
  case lease = 1
  /// Served from this node's applied state, which may lag behind the leader.
  case stale = 2
}

/// A parsed and size-checked client request, independent of the wire protocol.
package enum ClientRequest: Hashable, Sendable {
  /// A write, as an encoded `Command`. The node that parses the request encodes it, so that
  /// forwarding and logging need not encode it again.
  case write(Bytes)
  case read(RangeQuery, Consistency)
  /// Transfers leadership to the given node, or to the best follower if nil.
  case transferLeadership(to: NodeID?)
  /// Proposes a log entry that triggers a snapshot, and responds once this node has written the
  /// snapshot.
  case takeSnapshot
  case clusterStatus
  /// Responds once the first configuration entry of the change is committed. The leader performs
  /// any remaining steps by itself; `membership` shows their progress.
  case changeMembership(MembershipChange)
  /// Reads the leader's view of the cluster membership.
  case membership
  /// Raises the cluster's feature level to the given one, or, if nil, to the highest that the
  /// leader supports.
  case raiseLevel(to: FeatureLevel?)
  /// A read-only query other than a key range.
  case examine(StateQuery, Consistency)
  /// Subscribes to key changes. Never forwarded, because any node can serve a watch.
  case watch(WatchQuery)
  /// Long poll: reads one key once it has changed after the given revision. Served locally, like a
  /// watch.
  case awaitChange(RangeQuery, after: Revision)
  /// A request to the leader about service addresses.
  case services(ServiceAddressRequest)
}

/// A client request with its timeout, caller and minimum applied index.
package struct ClientCall: Hashable, Sendable {
  package var request: ClientRequest
  /// The minimum applied index of the state that serves the request (`X-Min-Index`).
  package var minIndex: LogIndex?
  /// How long the client waits for a reply. After that the call fails with a `timeout` error, whose
  /// outcome is unknown if the write was already proposed.
  package var timeoutMilliseconds: UInt32
  /// The authenticated user, or nil if anonymous. Preserved when the call is forwarded.
  package var caller: Caller?
  /// Whether a watch stays open while there is no leader. Not encoded, because watches are never
  /// forwarded.
  package var waitsForLeader = false
  /// The consistency of a read-only transaction. Not encoded, because such transactions are never
  /// forwarded.
  package var transactionConsistency = Consistency.linearizable
  /// Whether a membership change may wait for the leadership transfer that precedes a leader's
  /// removal. If not, it fails with `transferRequired`. Not encoded, because a transfer drains only
  /// the leader's own clients.
  package var waitsForTransfer = true
  /// Writes with the same pipeline ID are never applied in another order than they were submitted.
  /// Not encoded, because the node that the client is connected to keeps the order.
  package var pipeline: UInt64?

  package init(
    _ request: ClientRequest, minIndex: LogIndex? = nil, timeoutMilliseconds: UInt32,
    caller: Caller? = nil
  ) {
    self.request = request
    self.minIndex = minIndex
    self.caller = caller
    self.timeoutMilliseconds = timeoutMilliseconds
  }
}

/// The reply to a `ClientCall`.
package struct ClientReply: Hashable, Sendable {
  package let header: ReplyHeader
  package let body: Body

  package init(header: ReplyHeader, body: Body) {
    self.header = header
    self.body = body
  }

  /// The payload of a reply, which depends on the kind of request.
  package enum Body: Hashable, Sendable {
    case written(CommandResult)
    case range(RangeResult)
    case transferred(to: NodeID)
    case snapshotTaken(LogPosition, bytes: UInt64)
    case status(ClusterStatus)
    case membership(MembershipView)
    /// The feature level now in effect.
    case levelRaised(FeatureLevel)
    case found(StateQueryResult)
    case services(ServiceAddressResponse)
    /// The watch has started and will deliver all events after the given revision.
    case watching(from: Revision)
    case changes([RevisionEvents])
    /// All events up to the given revision have been delivered.
    case progress(Revision)
    case failed(ClientError)
  }
}

/// The responding node's term, applied index and revision, sent as `X-…` headers with every reply.
package struct ReplyHeader: Hashable, Sendable {
  package let node: NodeID
  package let term: Term
  /// The applied index. A client that passes it back as `minIndex` gets monotonic reads.
  package let index: LogIndex
  package let revision: Revision

  package init(node: NodeID, term: Term, index: LogIndex, revision: Revision) {
    self.node = node
    self.term = term
    self.index = index
    self.revision = revision
  }
}
