package import AddressModel
package import Determinism
package import GuardProtocol
package import RaftTypes

/// One host's part in electing the holder of an address on its network segment (decision 102).
///
/// - A standby takes the address once no holder is heard or vouched for, unless a better one is.
/// - A holder yields to an order, to a better holder, or to a healthy standby if it is not healthy.
/// - The holder has the highest fencing token that any candidate has used.
/// - While the leader vouches for a healthy holder and nothing changes, no host sends heartbeats.
package struct SegmentElection: Hashable, Sendable {
  private struct Peer: Hashable, Sendable {
    let status: CandidateStatus
    let heardAt: Instant
  }

  private static let lastClock = SegmentView.tokenLimit / 2

  package var candidacy: Candidacy
  package private(set) var isHolder = false
  /// The fencing token of this host's latest hold, or a later one that its kvnode knows.
  package private(set) var token: UInt64 = 0
  /// Changes whenever the holder must announce the address, because clients may have missed that.
  package private(set) var announcement: UInt64 = 0
  private let node: NodeID
  private var peers = SortedMap<NodeID, Peer>()
  /// The token with which the latest hold began. A holder takes higher ones to outdo its rivals.
  private var firstToken: UInt64 = 0
  private var highestToken: UInt64 = 0
  private var vouched: NodeID?
  private var vouchedAt = Instant.immediately
  private var hasHeard = false
  /// Whether the leader has vouched for another holder before any heartbeat arrived.
  private var hasMissedHolder = false
  /// By then, any host on the segment has responded to the first heartbeat.
  private let listenedAt: Instant
  /// Until then, this host may not have heard a holder that exists.
  private var readyAt: Instant
  private var steppedAt: Instant
  /// Since when the holder has had a reason to yield that allows some delay.
  private var plannedSince: Instant?
  private var doubtedSince: Instant?
  private var hasMetRival = false
  /// Whether the holder has lost contact with all other hosts and the leader.
  private var isAlone = false
  private var overlap: ClosedRange<UInt64>?
  private var sent: CandidateStatus?
  private var solicitsUntil = Instant.immediately
  private var respondsUntil = Instant.immediately
  private var isBeating = false

  /// - Parameter isHolder: whether the host already has the address, with the candidacy's token.
  package init(_ candidacy: Candidacy, of node: NodeID, isHolder: Bool, at now: Instant) {
    (self.candidacy, self.node, self.isHolder) = (candidacy, node, isHolder)
    (readyAt, steppedAt) = (now + candidacy.timeout, now)
    listenedAt = readyAt
    if isHolder {
      (token, firstToken, highestToken) = (candidacy.token, candidacy.token, candidacy.token)
    }
  }

  /// Whether the holder is about to yield, and should keep new connections for its successor.
  package var isDraining: Bool { plannedSince != nil }
  /// Whether another holder is heard, or was until the last step.
  var hasRival: Bool { hasMetRival }
  /// Whether heartbeats may not pass at all, so that silence proves nothing.
  private var isDeaf: Bool { !hasHeard && (hasMissedHolder || !candidacy.trustsSilence) }

  // MARK: Inputs

  /// - Returns: whether `step` is due.
  package mutating func receive(_ status: CandidateStatus, from peer: NodeID, at now: Instant)
    -> Bool
  {
    guard peer != node else { return false }
    if peers.count >= Limits.candidates { peers = live(at: now) }
    guard peers.count < Limits.candidates || peers[peer] != nil else { return false }
    let isKnown = peers[peer].map { $0.status == status && isLive($0, at: now) } == true
    (peers[peer], hasHeard) = (Peer(status: status, heardAt: now), true)
    // An absurd token must leave room for later ones.
    if !status.isOrdered { highestToken = max(highestToken, min(status.token, Self.lastClock)) }
    if status.solicits { respondsUntil = now + candidacy.timeout }
    return !isKnown
  }

  /// Records the leader's word that `holder` served the address at `time`.
  package mutating func vouch(for holder: NodeID, at time: Instant) {
    // A host that is told to take the address learns nothing about its present holder.
    guard time >= vouchedAt, holder != node || isHolder else { return }
    (vouched, vouchedAt) = (holder, time)
    if holder != node, time >= readyAt { hasMissedHolder = true }
  }

  /// Gives up the address. The pause lets another host take it.
  package mutating func resign(at now: Instant) {
    (isHolder, hasMetRival, plannedSince, doubtedSince) = (false, false, nil, nil)
    readyAt = now + candidacy.timeout
  }

  // MARK: Deciding

  /// Call this at least every `candidacy.interval`.
  /// - Parameters:
  ///   - hasAddress: false while a claim is in progress.
  ///   - wallClock: in microseconds.
  package mutating func step(hasAddress: Bool, at now: Instant, wallClock: UInt64) {
    // After a pause of this process, the others must have time to respond.
    if now > steppedAt + quietTime { readyAt = max(readyAt, now + quietTime) }
    steppedAt = now
    // The holder must also outdo a token that was used before this election began.
    if !isHolder, candidacy.orderedHolder == nil {
      (token, highestToken) = (max(token, candidacy.token), max(highestToken, candidacy.token))
    }
    guard candidacy.fitness != .unable else { return resign(at: now) }
    let (others, own) = (live(at: now), status(at: now))
    guard isHolder else {
      guard own.isReady, holder(among: others, at: now) == nil,
        !others.contains(where: { $1.status.isReady && $1.status.precedes(own, $0 < node) })
      else { return }
      (isHolder, isAlone, readyAt) = (true, false, now + candidacy.timeout)
      issueToken(wallClock)
      firstToken = token
      return
    }
    let rivals = others.filter(\.1.status.isHolder)
    let winner = rivals.first { $1.status.precedes(own, $0 < node) }?.1
    // Where heartbeats do not pass, only the leader can tell of another holder.
    let isOverruled = isDeaf && vouched ?? node != node && vouchedAt >= readyAt
    if winner != nil || isOverruled {
      // The higher token tells the winner, which may not have heard this host, to announce again.
      let start = max(firstToken, winner?.status.rank ?? 0)
      if hasAddress { issueToken(wallClock) } else { token = 0 }
      if hasAddress { overlap = min(start, token)...token }
      return resign(at: now)
    }
    // An order to the holder itself is used up too, or it would later bring the address back.
    let highest = max(highestToken, candidacy.orderedHolder == node ? candidacy.token : 0)
    if rivals.isEmpty, hasMetRival && hasAddress || highest > token { issueToken(wallClock) }
    hasMetRival = !rivals.isEmpty
    // A host that was cut off may not have reached the clients, or have lost them to another.
    if others.isEmpty, now >= vouchedAt + candidacy.timeout { isAlone = true }
    if isAlone, rivals.isEmpty, !others.isEmpty {
      (isAlone, announcement) = (false, announcement + 1)
    }
    yieldIfDue(to: others.values.map(\.status).filter(\.isReady), at: now)
  }

  private mutating func yieldIfDue(to standbys: [CandidateStatus], at now: Instant) {
    let hasSuccessor = standbys.contains { $0.fitness == .healthy }
    let isPlanned =
      candidacy.orderedHolder ?? node != node && candidacy.token > token
      || standbys.contains { $0.isOrdered && $0.token > token }
      || candidacy.isLeaving && hasSuccessor
    plannedSince = isPlanned ? plannedSince ?? now : nil
    doubtedSince = hasSuccessor && candidacy.fitness == .doubtful ? doubtedSince ?? now : nil
    if hasSuccessor && candidacy.fitness == .failing || now >= yieldTime { resign(at: now) }
  }

  private var yieldTime: Instant {
    min(
      (plannedSince ?? .distantFuture) + Limits.handoverDrain,
      (doubtedSince ?? .distantFuture) + Limits.doubtfulHold)
  }

  private mutating func issueToken(_ wallClock: UInt64) {
    let clock = wallClock < Self.lastClock ? wallClock : 0
    token = min(max(max(highestToken, candidacy.token) + 1, clock), SegmentView.tokenLimit - 1)
    (highestToken, announcement) = (token, announcement + 1)
  }

  /// When `step` is due next, apart from every `candidacy.interval`.
  package func nextDeadline(after now: Instant) -> Instant {
    let fixed = [readyAt, yieldTime, vouchedAt + quietTime, vouchedAt + candidacy.timeout]
    return (fixed + peers.values.map { $0.heardAt + candidacy.timeout }).reduce(.distantFuture) {
      $1 > now ? min($0, $1) : $0
    }
  }

  // MARK: Outputs

  /// The status to broadcast now, if any. Call this after each `step`.
  /// - Parameter isBeat: true once in each `candidacy.interval`.
  package mutating func takeDueStatus(isBeat: Bool, at now: Instant) -> CandidateStatus? {
    var own = status(at: now)
    let isNew = own != sent
    if isNew { (sent, solicitsUntil) = (own, now + candidacy.timeout) }
    let isSettled = now < vouchedAt + quietTime && (vouched == node) == isHolder && !isDeaf
    let needsSuccessor = isHolder && (own.fitness != .healthy || candidacy.isLeaving)
    own.solicits = !isSettled || now < solicitsUntil || needsSuccessor
    let wasBeating = exchange(&isBeating, with: own.solicits || now < respondsUntil)
    return isBeating && (isBeat || isNew || !wasBeating) ? own : nil
  }

  /// - Parameter hasAddress: false while a claim is in progress.
  package func view(hasAddress: Bool, at now: Instant) -> SegmentView {
    var view = SegmentView()
    (view.token, view.overlap) = (isHolder ? token : highestToken, overlap)
    (view.hasHeard, view.isDeaf) = (hasHeard, isDeaf && now >= listenedAt)
    if isHolder {
      (view.holder, view.isHealthy) = (hasAddress ? node : nil, candidacy.fitness == .healthy)
      view.isClaiming = !hasAddress
    } else {
      let others = live(at: now)
      view.holder = holder(among: others, at: now)
      view.isHealthy = view.holder.map { others[$0]?.status.fitness ?? .healthy } == .healthy
      view.hasQuorum = view.holder.map { others[$0]?.status.isConfirmed ?? true } == true
    }
    return view
  }

  private func status(at now: Instant) -> CandidateStatus {
    var own = CandidateStatus()
    (own.fitness, own.isHolder) = (candidacy.fitness, isHolder)
    own.rank = isHolder ? firstToken : UInt64(candidacy.rank)
    own.isConfirmed = isHolder && vouched == node && now < vouchedAt + candidacy.timeout
    let isOrdered =
      candidacy.orderedHolder == node && candidacy.token > highestToken && own.fitness > .failing
    own.isReady =
      !isHolder && !candidacy.isLeaving && own.fitness != .unable && now >= readyAt
      && (!isDeaf || isOrdered)
    own.isOrdered = own.isReady && isOrdered
    own.token = own.isOrdered ? candidacy.token : token
    return own
  }

  /// Another host that holds the address. Its own heartbeats are newer than the leader's word.
  private func holder(among others: SortedMap<NodeID, Peer>, at now: Instant) -> NodeID? {
    if let (heard, _) = others.first(where: \.1.status.isHolder) { return heard }
    guard let vouched, vouched != node, others[vouched] == nil, now < vouchedAt + candidacy.timeout
    else { return nil }
    return vouched
  }

  /// How long the leader's word keeps a host quiet. Three heartbeats then precede a takeover.
  private var quietTime: TimeSpan { candidacy.interval * 2 }

  private func isLive(_ peer: Peer, at now: Instant) -> Bool {
    now < peer.heardAt + candidacy.timeout
  }

  private func live(at now: Instant) -> SortedMap<NodeID, Peer> {
    SortedMap(peers.lazy.filter { isLive($1, at: now) })
  }
}

extension CandidateStatus {
  /// Orders two holders, or two standbys, by what both of them can see. Of two holders, the earlier
  /// one stays: a host that joins a segment may take an address before its switch port forwards.
  fileprivate func precedes(_ other: Self, _ winsTie: Bool) -> Bool {
    let (own, others) = (sortKey, other.sortKey)
    return own == others ? winsTie : own < others
  }

  private var sortKey: (UInt64, UInt8, UInt8, UInt64) {
    (
      isOrdered ? ~token : .max, ~fitness.rawValue, isConfirmed ? 0 : 1,
      rank
    )
  }
}
