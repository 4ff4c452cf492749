package import Determinism
package import RaftTypes

/// The leader's view of one follower's log and of the appends in flight to it.
///
/// Invariant: in every mode, the next index is greater than `match`. Stale rejections are ignored
/// (pitfall 14). `match` decreases only after a connection reset or when a probe shows that the
/// follower lost entries (pitfalls 67 and 71). Underestimating `match` is always safe.
package struct Progress: Hashable, Sendable {
  /// How the leader replicates to the follower.
  package enum ReplicationMode: Hashable, Sendable {
    case probing(ProbeState)
    case replicating(Pipeline)
    case snapshotting(SnapshotTransfer)
  }

  /// The state while searching for the last matching entry, one append at a time.
  package struct ProbeState: Hashable, Sendable {
    /// The next append starts here.
    package var next: LogIndex
    /// When the last probe was sent. Nil allows sending one immediately.
    package var sentAt: Instant?
  }

  /// The state of normal replication, in which appends are sent without waiting for replies.
  package struct Pipeline: Hashable, Sendable {
    /// An unacknowledged append: its last index and the size of its entries in bytes.
    package struct InFlightAppend: Hashable, Sendable {
      package let last: LogIndex
      package let bytes: Int
    }
    package var next: LogIndex
    package var flights: [InFlightAppend] = []
    package var bytes = 0
    /// When the follower last made progress or was checked for loss, or the pipeline was last
    /// empty.
    package var lastProgressOrCheckAt: Instant
    /// Whether the leader has checked for lost appends since the follower last made progress.
    var isCheckingForLoss = false
  }

  /// A snapshot being sent to a follower that needs compacted entries or has lost its state.
  package struct SnapshotTransfer: Hashable, Sendable {
    package var snapshot: SnapshotDescriptor
    /// Bytes the follower is known to hold.
    package var received: UInt64
    package var requestedAt: Instant
    /// The unacknowledged append sent during this snapshot transfer, if any. A follower that needs
    /// a snapshot only because its state machine is invalid still receives log entries.
    package var besides: InFlightAppend?
    /// How long to wait for an acknowledgement, if the follower has shown that it needs more than
    /// an election timeout.
    var timeout = TimeSpan.zero
    /// Whether the chunk was resent, which makes its round-trip time ambiguous (RFC 6298, 3).
    var isRepeated = false

    /// An unacknowledged append sent during a snapshot transfer.
    package struct InFlightAppend: Hashable, Sendable {
      package let last: LogIndex
      package let sentAt: Instant
    }

    init(snapshot: SnapshotDescriptor, received: UInt64, requestedAt: Instant) {
      self.snapshot = snapshot
      self.received = received
      self.requestedAt = requestedAt
    }
  }

  /// The follower's disk incarnation. Progress does not carry over to a new disk (pitfall 3).
  package let incarnation: DiskIncarnation
  /// The highest index up to which the follower's durable log matches the leader's (Raft's
  /// matchIndex).
  package internal(set) var match: LogIndex
  /// The highest index that the follower acknowledged in this term. Unlike `match`, it never
  /// decreases.
  private(set) var acknowledged: LogIndex
  /// When the follower last stored more entries or more of a snapshot, or nil if not in this term.
  var storedAt: Instant?
  package internal(set) var flow: ReplicationMode
  /// Evicted entries read back from disk for this follower.
  var readCache = LogReadCache.none
  /// The latest heartbeat round that the follower acknowledged in this term.
  package internal(set) var round: UInt64
  /// When the latest acknowledged round was sent, or nil if the follower has not replied in this
  /// term.
  package internal(set) var contact: Instant?
  /// The earliest time, on the leader's clock, at which the follower's promise not to vote can
  /// expire. It is measured from when the heartbeat was sent (pitfall 19).
  var votePromiseUntil: Instant?
  /// The applied index and latest state checksum that the follower reported.
  package internal(set) var applied: LogIndex
  package internal(set) var mark: StateChecksum?
  /// Whether the follower needs a snapshot because its state is lost or has diverged.
  package internal(set) var needsState = false
  /// Whether the connection was reset and the follower has not acknowledged an append since.
  private(set) var isUnconfirmed = false
  /// Whether the follower reports that it is fit to lead.
  package internal(set) var isFit = true
  /// Whether the follower reports that it could lead if no voter is fit.
  var isFallback = false

  init(of member: Member, next: LogIndex) {
    incarnation = member.incarnation
    match = .zero
    acknowledged = .zero
    flow = .probing(ProbeState(next: next, sentAt: nil))
    round = 0
    contact = nil
    applied = .zero
    mark = nil
  }

  /// Whether the follower can advance only once the leader has read from its own disk.
  var isWaitingForLeaderDiskRead: Bool {
    if case .requested = readCache {
      true
    } else if case .snapshotting = flow {
      true
    } else {
      false
    }
  }

  /// Records that the follower has durably stored all entries up to `index`.
  mutating func handleAccepted(_ index: LogIndex, at now: Instant) {
    let grew = index > match
    if grew { storedAt = now }
    isUnconfirmed = false
    acknowledged = max(acknowledged, index)
    if case .probing = flow { match = index } else { match = max(match, index) }
    switch flow {
    case .probing: flow = .replicating(Pipeline(next: match.next, lastProgressOrCheckAt: now))
    case .replicating(var pipeline):
      flow = .probing(ProbeState(next: match.next, sentAt: nil))  // avoids copying `flights`
      // A reply to the loss check without progress means that the follower needs the next entry
      // again, so stay in probing mode. A follower that was merely still writing would not reply.
      if pipeline.isCheckingForLoss, !grew { return }
      pipeline.isCheckingForLoss = false
      var ackedCount = 0
      while ackedCount < pipeline.flights.count, pipeline.flights[ackedCount].last <= match {
        pipeline.bytes -= pipeline.flights[ackedCount].bytes
        ackedCount += 1
      }
      pipeline.flights.removeFirst(ackedCount)
      pipeline.next = max(pipeline.next, match.next)
      if grew { pipeline.lastProgressOrCheckAt = now }
      flow = .replicating(pipeline)
    case .snapshotting(let transfer):
      if match >= transfer.snapshot.position.index, !needsState {
        flow = .replicating(Pipeline(next: match.next, lastProgressOrCheckAt: now))
      }
    }
  }

  /// Handles the follower's rejection of an append whose preceding index was `previous`. The logs
  /// may match up to `hint`.
  ///
  /// The rejection is ignored if the follower has since accepted a later append (pitfall 14). If
  /// the follower rejects a probe for entries that it already acknowledged, its disk is assumed to
  /// have been rolled back (pitfall 71), and `match` is reset. If that rejection was merely
  /// delayed, the next acknowledgement restores `match`.
  mutating func handleRejected(_ previous: LogIndex, hint: LogIndex) {
    switch flow {
    case .probing(let probing):
      guard probing.next == previous.next else { return }
      if previous <= match { match = .zero }
    case .replicating: guard previous > match else { return }
    case .snapshotting(var transfer):
      guard previous > match else { return }
      // The follower may have lost its partial snapshot. Retry from offset 0; its reply gives the
      // offset to resume from.
      transfer.received = 0
      flow = .snapshotting(transfer)
      return
    }
    flow = .probing(ProbeState(next: max(match, min(hint, previous.previous)).next, sentAt: nil))
  }

  /// Records whether the follower needs a snapshot. Once it no longer does, probing resumes after
  /// `match`.
  mutating func setNeedsState(_ needs: Bool) {
    if needsState, !needs { flow = .probing(ProbeState(next: match.next, sentAt: nil)) }
    needsState = needs
  }

  /// Restarts probing and caps `match` at the commit index. The follower may reconnect with a
  /// rolled-back disk, so it must acknowledge uncommitted entries again.
  mutating func connectionReset(committed: LogIndex) {
    probeAgain()
    isUnconfirmed = true
    match = min(match, committed)
  }

  /// Returns to probing, because in-flight appends may have been lost.
  mutating func probeAgain() {
    switch flow {
    case .probing(var probing):
      probing.sentAt = nil
      flow = .probing(probing)
    case .replicating: flow = .probing(ProbeState(next: match.next, sentAt: nil))
    case .snapshotting(var transfer):
      // The chunks were probably lost, so drop the longer timeout that allowed for a slow disk.
      transfer.timeout = .zero
      flow = .snapshotting(transfer)
    }
  }
}
