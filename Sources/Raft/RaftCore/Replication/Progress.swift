public import Determinism
public import RaftTypes

/// What a leader knows of one follower's log, and what is on its way to it.
///
/// Invariant: every state's next entry lies behind `match`. A late refusal changes nothing (pitfall
/// 14). `match` falls only when a follower that is asked anew says that it holds less: its disk
/// lost something (pitfalls 67 and 71). To count less than a follower holds is always safe.
public struct Progress: Hashable, Sendable {
  /// How entries flow to the follower.
  public enum Flow: Hashable, Sendable {
    case probing(Probing)
    case replicating(Pipeline)
    case snapshotting(Transfer)
  }

  /// Looking for the end of the common prefix: one append at a time.
  public struct Probing: Hashable, Sendable {
    /// The next append starts here.
    public var next: LogIndex
    /// When the last one left; nil: it may leave now.
    public var sentAt: Instant?
  }

  /// The prefix is known: appends leave ahead of their answers.
  public struct Pipeline: Hashable, Sendable {
    /// One append that is not answered yet: its last index and the bytes of its entries.
    public struct Flight: Hashable, Sendable {
      public let last: LogIndex
      public let bytes: Int
    }
    public var next: LogIndex
    public var flights: [Flight] = []
    public var bytes = 0
    /// When the follower last moved, or the pipeline last stood empty.
    public var movedAt: Instant
  }

  /// The follower lacks entries that the leader no longer has.
  public struct Transfer: Hashable, Sendable {
    public var snapshot: SnapshotDescriptor
    /// Bytes the follower is known to hold.
    public var received: UInt64
    public var askedAt: Instant
    /// Entries that are sent beside the snapshot, to a follower that lacks only the state.
    public var besides: Flight?

    /// One append under way.
    public struct Flight: Hashable, Sendable {
      public let last: LogIndex
      public let sentAt: Instant
    }

    init(snapshot: SnapshotDescriptor, received: UInt64, askedAt: Instant) {
      self.snapshot = snapshot
      self.received = received
      self.askedAt = askedAt
    }
  }

  /// The disk that this is about; another disk under the same id has none of it (pitfall 3).
  public let incarnation: DiskIncarnation
  /// The follower's log equals the leader's, durably, up to here.
  public internal(set) var match: LogIndex
  /// The most that this disk ever acknowledged in this term, whatever it holds now.
  private(set) var acknowledged: LogIndex
  public internal(set) var flow: Flow
  /// Entries for it that left memory.
  var recalled = Recalled.none
  /// The newest heartbeat round it answered in this term.
  public internal(set) var round: UInt64
  /// When the newest answered round was sent; nil: it has not answered in this term.
  public internal(set) var contact: Instant?
  /// Until then it votes for nobody, by this node's clock and never too late: its promise counts
  /// from when the round that it answered was sent (pitfall 19).
  var loyalUntil: Instant?
  /// What it said it applied, and its hash at the newest snapshot mark.
  public internal(set) var applied: LogIndex
  public internal(set) var mark: StateMark?
  /// Its state is lost or wrong: entries alone do not help it.
  public internal(set) var needsState = false
  /// Its connection broke, and it has not said since what it holds.
  private(set) var isUnproven = false
  /// It said that it would be a good leader.
  public internal(set) var isFit = true

  init(of member: Member, next: LogIndex) {
    incarnation = member.incarnation
    match = .zero
    acknowledged = .zero
    flow = .probing(Probing(next: next, sentAt: nil))
    round = 0
    contact = nil
    applied = .zero
    mark = nil
  }

  /// The follower holds, durably, everything up to `index`.
  mutating func accepted(_ index: LogIndex, at now: Instant) {
    let grew = index > match
    isUnproven = false
    acknowledged = max(acknowledged, index)
    if case .probing = flow { match = index } else { match = max(match, index) }
    switch flow {
    case .probing: flow = .replicating(Pipeline(next: match.next, movedAt: now))
    case .replicating(var pipeline):
      flow = .probing(Probing(next: match.next, sentAt: nil))  // lets go of the flights
      var landed = 0
      while landed < pipeline.flights.count, pipeline.flights[landed].last <= match {
        pipeline.bytes -= pipeline.flights[landed].bytes
        landed += 1
      }
      pipeline.flights.removeFirst(landed)
      pipeline.next = max(pipeline.next, match.next)
      if grew { pipeline.movedAt = now }
      flow = .replicating(pipeline)
    case .snapshotting(let transfer):
      if match >= transfer.snapshot.position.index, !needsState {
        flow = .replicating(Pipeline(next: match.next, movedAt: now))
      }
    }
  }

  /// The follower refused an append behind `previous` and may match up to `hint`.
  ///
  /// A refusal that an accepted append has overtaken changes nothing (pitfall 14). A follower that
  /// is being asked whether it still holds what it acknowledged may answer no: an old copy of its
  /// directory was put back (pitfall 71). Then nothing is known of it any more. Should that answer
  /// be a late one after all, the next acceptance puts it right.
  mutating func rejected(_ previous: LogIndex, hint: LogIndex) {
    switch flow {
    case .probing(let probing):
      guard probing.next == previous.next else { return }
      if previous <= match { match = .zero }
    case .replicating: guard previous > match else { return }
    case .snapshotting(var transfer):
      guard previous > match else { return }
      // It does not have the snapshot yet, and may have lost what it had of it: the next time it is
      // asked from the start, and its answer says where to go on.
      transfer.received = 0
      flow = .snapshotting(transfer)
      return
    }
    flow = .probing(Probing(next: max(match, min(hint, previous.previous)).next, sentAt: nil))
  }

  /// What it says about its state. With a sound one it continues where its log ends.
  mutating func needsState(_ needs: Bool) {
    if needsState, !needs { flow = .probing(Probing(next: match.next, sentAt: nil)) }
    needsState = needs
  }

  /// The connection broke, and the follower may come back with an older disk: what it acknowledged
  /// and no commitment rests on yet counts once it has said so again.
  mutating func lostTouch(committed: LogIndex) {
    probeAgain()
    isUnproven = true
    match = min(match, committed)
  }

  /// What was in flight may be lost: find out how far the follower's log goes.
  mutating func probeAgain() {
    switch flow {
    case .probing(var probing):
      probing.sentAt = nil
      flow = .probing(probing)
    case .replicating: flow = .probing(Probing(next: match.next, sentAt: nil))
    case .snapshotting: break
    }
  }
}
