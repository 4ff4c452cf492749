internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Exchanges measurements with the other members once a round, judges this node by comparison, and
/// decides when a slow leader gives way (decision 83).
///
/// A slowdown is exactly zero unless a disk, CPU or link is reported as slow, so every move has a
/// cause that the status names.
struct SlownessMonitor: Sendable {
  var host: HostMonitor
  private(set) var links = SortedMap<NodeID, LinkMonitor>()
  private(set) var nextDeadline: Instant
  private(set) var handovers: UInt64 = 0
  private var nextRound: Instant
  /// Whether a peer has sent a probe, which proves that the cluster's feature level allows them. A
  /// node that restarts without a leader cannot learn that from its log, yet must send reports.
  private var hasReceivedProbe = false
  /// The shortest round trip between any two voters, against which links are judged. It does not
  /// rise while a failure leaves only one link.
  private var bestRoundTrip = Limits.failureSlowdown
  private var record = SlownessRecord()
  private var random: SeededRandom
  /// The delay that slow nodes and links would add to a write if this node led.
  private var leaderSlowdown = TimeSpan.zero

  init(seed: UInt64, at now: Instant) {
    host = HostMonitor(at: now)
    random = SeededRandom(seed: seed)
    (nextDeadline, nextRound) = (now, now + Limits.healthRound)
  }

  mutating func receive(_ probe: PeerProbe, from peer: NodeID, _ node: inout ReplicaState) {
    hasReceivedProbe = true
    switch probe {
    case .request(let sentAt): node.send(.probe(.reply(sentAt: sentAt)), to: peer)
    case .reply(let sentAt): links[peer]?.receiveReply(sentAt: sentAt, at: node.now)
    case .report(let report): links[peer]?.receive(report)
    }
  }

  mutating func record(_ counts: SegmentCounts, to peer: NodeID) { links[peer]?.record(counts) }

  /// Call this at `nextDeadline`.
  @inline(never)
  mutating func tick(_ handover: inout LeaderHandover, _ node: inout ReplicaState) {
    host.timerFired(lateBy: node.now.since(nextDeadline), at: node.now)
    if host.logBecameIdle(at: node.now) { node.effects.recordsSyncedEnd = true }
    // A fixed interval could stay in step with a CPU quota's period, and never meet a pause.
    nextDeadline = node.now + random.span(from: .milliseconds(100), to: .milliseconds(300))
    guard node.now >= nextRound else { return }
    nextRound = max(nextRound + Limits.healthRound, node.now + Limits.healthRound / 2)
    let isEnabled = hasReceivedProbe || node.isLive
    let peers = isEnabled && !node.core.isSuspended ? node.otherMembers : []
    links = SortedMap(peers.map { ($0, links[$0] ?? LinkMonitor()) })
    let voters = peers.filter { node.core.membership?.isVoter($0) == true }
    // A learner may be at another site, and its links delay no write.
    let probed = node.core.membership?.isVoter(node.settings.id) == true ? voters : []
    measure(against: voters.compactMap { links[$0]?.report }, probed, &node)
    judge(against: probed, &node)
    send(probing: probed, &node)
    if node.core.leader != nil, !node.core.isLeader { record.endHandovers() }
    if node.core.isLeader, !handover.isActive, !node.isLeaving { giveWay(&handover, &node) }
  }

  private var fastestRoundTrip: TimeSpan? { links.values.compactMap(\.roundTrip).min() }

  private mutating func measure(
    against reports: [PeerProbe.Report], _ probed: [NodeID], _ node: inout ReplicaState
  ) {
    host.runRound(
      bestSync: reports.compactMap(\.syncTime).min(),
      bestDelay: reports.compactMap(\.schedulingDelay).min(), &node)
    if let best = ([fastestRoundTrip] + reports.map(\.fastestRoundTrip)).compactMap({ $0 }).min() {
      bestRoundTrip = reports.count > 1 || probed.count < 2 ? best : min(best, bestRoundTrip)
    }
    // A longer heartbeat interval declares that the voters are far apart.
    let heartbeat = node.settings.consensus.heartbeat
    let margin = heartbeat > Settings.lan.heartbeat ? heartbeat : Limits.slowRoundTrip
    let limit = bestRoundTrip * Limits.slowFactor + margin
    links.updateAll { [delay = host.schedulingDelay ?? .zero, now = node.now] peer, link in
      link.runRound(limit: probed.contains(peer) ? limit : nil, schedulingDelay: delay, at: now)
    }
  }

  private mutating func judge(against voters: [NodeID], _ node: inout ReplicaState) {
    // A leader can commit without its own disk, but serves lagging followers from it.
    leaderSlowdown = host.slowdown
    if let membership = node.core.membership, !voters.isEmpty {
      // Find the lowest delay within which a quorum responds. `Quorum.reached` finds the highest
      // value that a quorum has, so the delays are inverted.
      let inverted = Quorum.reached(in: membership) { ~(links[$0]?.slowdown.nanoseconds ?? 0) }
      leaderSlowdown = max(leaderSlowdown, .nanoseconds(~inverted))
    }
    let isSlow = host.slowdown > .zero || voters.contains(where: wouldLeadBetter)
    guard node.settings.movesFromSlowNodes else { return }
    record.record(isSlow: isSlow && !links.isEmpty, at: node.now)
    let own = record.isAvoided(at: node.now) ? [node.settings.id] : []
    node.core.avoided = own + links.keys.filter { links[$0]?.report?.isAvoided == true }
  }

  private func wouldLeadBetter(_ peer: NodeID) -> Bool {
    let theirs = links[peer]?.report.flatMap { $0.leaderSlowdown ?? $0.relayedSlowdown }
    return theirs.map { leaderSlowdown > $0 * 2 } ?? false
  }

  private func send(probing probed: [NodeID], _ node: inout ReplicaState) {
    var report = PeerProbe.Report()
    (report.syncTime, report.schedulingDelay) = (host.syncTime, host.schedulingDelay)
    (report.fastestRoundTrip, report.slowdown) = (fastestRoundTrip, host.slowdown)
    // If most of its links are lossy, this node reports itself as slow. Its peers' idle links show
    // the loss late, so it could otherwise seem a better leader.
    let heard = probed.compactMap { links[$0] }.filter { $0.report != nil }
    if heard.count(where: { $0.problem?.kind == .loss }) > max(1, heard.count / 2) {
      report.slowdown = report.slowdown + Limits.lossSlowdown
    }
    report.isAvoided = record.isAvoided(at: node.now)
    if node.core.isFit, !report.isAvoided { report.leaderSlowdown = leaderSlowdown }
    report.commit = node.core.commit
    // A witness or drained node passes leadership on at once, so it reports the delay of its best
    // up-to-date successor as `relayedSlowdown`.
    let relays =
      !node.core.isFit && !report.isAvoided && !node.core.hasFailedDisk && !node.isLeaving
    for (peer, link) in links {
      report.link = link.ownProblem
      let others = probed.filter { relays && $0 != peer }
      let best = others.compactMap { links[$0]?.report }
        .filter { Self.bytes(after: $0.commit, node) <= Limits.relayedCatchUpBytes }
        .compactMap(\.leaderSlowdown).min()
      report.relayedSlowdown = best.map { max($0, leaderSlowdown) }
      node.send(.probe(.report(report)), to: peer)
    }
    for peer in probed { node.send(.probe(.request(sentAt: node.now)), to: peer) }
  }

  /// About how much this node would have to send to a follower whose log ends at `index`.
  private static func bytes(after index: LogIndex, _ node: ReplicaState) -> Int {
    node.core.log.bytes(after: index) ?? node.core.log.bytes
      + Int(node.store.statistics.keyValueBytes)
  }

  private mutating func giveWay(_ handover: inout LeaderHandover, _ node: inout ReplicaState) {
    guard let successor = node.core.successor, wouldLeadBetter(successor),
      let attempt = record.beginHandover(at: node.now)
    else { return }
    handovers += 1
    let cause = host.conditions.first?.message ?? "reaches only a slow quorum"
    let reason = "node \(successor.number) would serve faster, because this node \(cause)"
    node.effects.events.append(.transfersLeadership(reason: reason))
    guard attempt > Limits.handoverAttemptsBeforeResigning else {
      return handover.begin(to: successor, &node)
    }
    // A leader can be too slow to meet the deadlines of a handover.
    node.core.isResigning = true
    node.queue.inputs.append(.timePassed)
  }

  func addMeasurements(to status: inout NodeStatus, isAvoided: Bool) {
    status.conditions += host.conditions
    status.details?.syncMicroseconds = host.syncTime.map { $0.nanoseconds / 1000 }
    status.details?.schedulingDelayMicroseconds = host.schedulingDelay.map { $0.nanoseconds / 1000 }
    status.details?.isAvoided = isAvoided
    for (peer, link) in links { status.details?.slowLinks[peer] = link.problem }
  }
}
