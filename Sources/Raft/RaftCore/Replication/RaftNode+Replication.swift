internal import Determinism
internal import RaftTypes

// The leader's side of log replication (§5.3, dissertation §10.2).
extension RaftNode {
  /// Sends each member the entries that it lacks, within the limits on unacknowledged appends. Runs
  /// once per call to `step`, so that all proposals from that call share one message.
  mutating func replicate() {
    // Reset `appendedBytes` for the next call to `step`, even if this node is no longer the leader.
    defer { appendedBytes = 0 }
    guard case .leader = role else { return }
    syncProgress()
    // Iterate over the keys only. Holding a reference to the progress map would trigger a full
    // copy-on-write copy on the first update.
    for peer in role.leadership?.progress.keys ?? [] {
      if let progress = role.leadership?.progress[peer] { replicateTo(peer, progress) }
    }
  }

  mutating func handle(_ reply: AppendReply, from peer: NodeID) {
    guard case .leader = role else { return }
    switch reply {
    case .accepted(let durable):
      // Check the term as well as the index: the entry must be in this leader's log (pitfall 13).
      guard durable.index < log.base.index || log.holds(durable) else {
        return probeFork(of: peer, at: durable)
      }
      let now = now
      role.leadership?.progress.update(peer) { $0.handleAccepted(durable.index, at: now) }
      advanceCommitByCounting()
    case .rejected(let previous, let hint):
      let hintIndex =
        hint.index > log.base.index
        ? log.lastIndex(atMost: hint.index, term: hint.term) : hint.index
      // If the follower lost entries that it had acknowledged, send it a heartbeat before resending
      // them. The follower detects its rolled-back disk by seeing a heartbeat whose commit index is
      // past the end of its log. That works only while the entries are still missing (pitfall 71).
      if let acknowledged = role.leadership?.progress[peer]?.acknowledged,
        previous.index <= acknowledged
      {
        beginRound()
      }
      role.leadership?.progress.update(peer) { $0.handleRejected(previous.index, hint: hintIndex) }
    }
  }

  /// Updates the progress map to match the effective configuration's members and disk incarnations.
  private mutating func syncProgress() {
    guard role.progressConfigurationIndex != configurations.effectiveIndex, let membership,
      case .leader(let leadership) = role
    else { return }
    let next = log.last.index.next
    role.leadership?.progress = SortedMap(
      membership.members.filter { $0.0 != id }.map { peer, member in
        let known = leadership.progress[peer]
        let isSameDisk = known?.incarnation == member.incarnation
        return (peer, (isSameDisk ? known : nil) ?? Progress(of: member, next: next))
      })
    role.leadership?.configuration = configurations.effectiveIndex
    let pendingVoters = membership.pendingVoters.map(\.id)
    role.leadership?.isTransitional = membership.isJoint || !pendingVoters.isEmpty
    _ = role.leadership?.catchUps.removeAll { id, _ in !pendingVoters.contains(id) }
  }

  private mutating func replicateTo(_ peer: NodeID, _ progress: Progress) {
    retryFailedRead(for: peer, progress)
    switch progress.flow {
    case .replicating where progress.needsState && snapshot != nil: beginSnapshot(for: peer)
    case .probing(let probing): probe(peer, probing)
    case .replicating(let pipeline):
      if !pipeline.flights.isEmpty,
        now >= pipeline.lastProgressOrCheckAt
          + (pipeline.isCheckingForLoss ? settings.heartbeat : settings.minElectionTimeout)
      {
        checkForLoss(pipeline, of: peer)
      } else if pipeline.next <= log.base.index
        || (isUnreadable(pipeline.next, progress) && snapshotCovers(pipeline.next))
      {
        beginSnapshot(for: peer)
      } else if pipeline.next <= log.last.index {
        fill(pipeline, of: peer)
      } else if progress.applied < min(commit, progress.match),
        now >= pipeline.lastProgressOrCheckAt + settings.minElectionTimeout
      {
        // The follower stores committed entries but is not applying them. Either a restart or an
        // election made it forget how far its log matches the leader's, or its disk lost data. A
        // new probe re-establishes the match.
        restartProbing(peer)
      }
    case .snapshotting(let transfer):
      continueSnapshot(for: peer, transfer)
      if progress.needsState { appendDuringSnapshot(peer) }
    }
  }

  /// A missing acknowledgement may be lost or merely late. An empty append after the last one shows
  /// which: the follower rejects it only if entries are missing. Sending them again instead would
  /// multiply the work of a slow disk.
  private mutating func checkForLoss(_ pipeline: Progress.Pipeline, of peer: NodeID) {
    guard pipeline.next > log.base.index else { return restartProbing(peer) }
    sendAppend([], from: pipeline.next, to: peer)
    var pipeline = pipeline
    (pipeline.lastProgressOrCheckAt, pipeline.isCheckingForLoss) = (now, true)
    role.leadership?.progress.update(peer) { $0.flow = .replicating(pipeline) }
  }

  private func snapshotCovers(_ index: LogIndex) -> Bool {
    snapshot.map { $0.position.index >= index } ?? false
  }

  /// Replicates one append at a time during a snapshot transfer. A follower without a valid state
  /// still stores the log, and may be needed for a quorum.
  private mutating func appendDuringSnapshot(_ peer: NodeID) {
    guard let progress = role.leadership?.progress[peer],
      case .snapshotting(var transfer) = progress.flow, progress.match >= log.base.index
    else { return }
    if let flight = transfer.besides, progress.match < flight.last,
      now < flight.sentAt + max(settings.minElectionTimeout, transfer.timeout)
    {
      return
    }
    let next = progress.match.next
    let entries = entries(for: peer, from: next, limit: settings.limits.appendBytes)
    guard let last = entries.last?.index else { return }
    sendAppend(entries, from: next, to: peer)
    transfer.besides = Progress.SnapshotTransfer.InFlightAppend(last: last, sentAt: now)
    role.leadership?.progress.update(peer) { $0.flow = .snapshotting(transfer) }
  }

  private mutating func restartProbing(_ peer: NodeID) {
    role.leadership?.progress.update(peer) { $0.probeAgain() }
    guard let progress = role.leadership?.progress[peer] else { return }
    replicateTo(peer, progress)
  }

  /// Sends a single append to find where the follower's log matches. If no reply arrives within a
  /// heartbeat interval, resends the append without entries.
  private mutating func probe(_ peer: NodeID, _ probing: Progress.ProbeState) {
    if let sentAt = probing.sentAt, now < sentAt + settings.heartbeat { return }
    guard probing.next > log.base.index else {
      beginSnapshot(for: peer)
      return
    }
    let isFirst = probing.sentAt == nil
    let entries =
      isFirst
      ? entries(for: peer, from: probing.next, limit: settings.limits.appendBytes) : []
    sendAppend(entries, from: probing.next, to: peer)
    let now = now
    role.leadership?.progress.update(peer) {
      $0.flow = .probing(Progress.ProbeState(next: probing.next, sentAt: now))
    }
  }

  /// Sends pipelined appends until it reaches the limit on unacknowledged appends or the byte limit
  /// for one call to `step`.
  private mutating func fill(_ pipeline: Progress.Pipeline, of peer: NodeID) {
    var pipeline = pipeline
    let limits = settings.limits
    var budget = pipeline.next <= commit ? catchUpBudget : limits.turnBytes
    while pipeline.next <= log.last.index, pipeline.flights.count < limits.appendsInFlight,
      pipeline.bytes < limits.bytesInFlight, budget > 0
    {
      let entries = entries(
        for: peer, from: pipeline.next, limit: min(budget, limits.appendBytes))
      guard let last = entries.last else { break }
      sendAppend(entries, from: pipeline.next, to: peer)
      let bytes = entries.reduce(0) { $0 + $1.weight }
      if pipeline.flights.isEmpty { pipeline.lastProgressOrCheckAt = now }
      pipeline.flights.append(Progress.Pipeline.InFlightAppend(last: last.index, bytes: bytes))
      pipeline.bytes += bytes
      budget -= bytes
      pipeline.next = last.index.next
    }
    role.leadership?.progress.update(peer) {
      $0.flow = .replicating(pipeline)
      $0.readCache.discard(before: pipeline.next)
    }
  }

  /// The number of bytes that one call to `step` may send to a lagging follower. Within the
  /// configured limits, it is twice the bytes appended in that call, so that the follower catches
  /// up under any write load.
  private var catchUpBudget: Int {
    min(settings.limits.turnBytes, max(settings.limits.turnBytesBehind, 2 * appendedBytes))
  }

  mutating func sendAppend(_ entries: [Entry], from next: LogIndex, to peer: NodeID) {
    let index = next.previous
    guard let term = log.term(at: index) else {
      preconditionFailure("RaftNode \(id): \(index) is not in \(log.base)...\(log.last)")
    }
    let previous = LogPosition(term: term, index: index)
    send(.append(Append(previous: previous, entries: entries, commit: commit)), to: peer)
  }
}
