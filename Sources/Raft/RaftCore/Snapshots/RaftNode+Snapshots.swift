internal import Determinism
internal import RaftTypes

// Snapshots (§7). Every node takes one when it applies a `snapshotMark` entry. The leader sends
// snapshots to lagging followers in resumable transfers.
extension RaftNode {
  /// Records a durable local snapshot and compacts the log that it covers.
  mutating func snapshotWasTaken(_ taken: SnapshotDescriptor) {
    // Ignore a snapshot that was started before the state was found to have diverged.
    guard isStateValid else { return }
    precondition(
      taken.position.index <= handedOut && taken.position.index > .zero,
      "RaftNode \(id): snapshot \(taken.position) of what was not applied (\(handedOut))")
    guard taken.position.index > (snapshot?.position.index ?? .zero) else { return }
    snapshot = taken
    compact(upTo: taken.position.index)
  }

  /// Compacts the log up to `index`. Keeps a tail for slightly lagging followers, and the entries
  /// needed by followers that are receiving a snapshot.
  private mutating func compact(upTo index: LogIndex) {
    var through = log.tailStart(before: index, keep: settings.limits.tailBytes)
    if case .leader(let leadership) = role, log.bytes <= settings.limits.pinnedBytes {
      for progress in leadership.progress.values {
        if case .snapshotting(let transfer) = progress.flow {
          through = min(through, transfer.snapshot.position.index)
        }
      }
    }
    guard through > log.base.index else { return }
    log.compact(through: through)
    configurations.compact(through: through)
    effects.compactThrough = through
  }

  // MARK: The leader's side

  /// Starts a snapshot transfer to `peer`. If no usable snapshot exists yet, a later call to `step`
  /// tries again.
  mutating func beginSnapshot(for peer: NodeID) {
    guard let snapshot, snapshot.position.index >= log.base.index else { return }
    let now = now
    role.leadership?.progress.update(peer) {
      $0.flow = .snapshotting(
        Progress.SnapshotTransfer(snapshot: snapshot, received: 0, requestedAt: now))
      $0.readCache = .none
    }
    effects.snapshotSends.append(SnapshotSendRequest(to: peer, snapshot: snapshot, offset: 0))
  }

  /// Resends an unacknowledged window of chunks, or restarts with a newer snapshot if there is one.
  mutating func continueSnapshot(for peer: NodeID, _ transfer: Progress.SnapshotTransfer) {
    // Use the longer timeout only for a responsive follower, so that one that was down gets the
    // next chunk promptly when it returns.
    let contact = role.leadership?.progress[peer]?.contact
    let isResponsive = contact.map { now < $0 + settings.maxElectionTimeout } ?? false
    let timeout = max(settings.maxElectionTimeout, isResponsive ? transfer.timeout : .zero)
    guard now >= transfer.requestedAt + timeout else { return }
    if let snapshot, snapshot.position.index > transfer.snapshot.position.index {
      beginSnapshot(for: peer)
    } else {
      var retry = transfer
      (retry.requestedAt, retry.isRepeated) = (now, true)
      retry.timeout = isResponsive ? min(timeout * 2, Limits.maxExpectedSyncTime * 2) : .zero
      sendNextWindow(peer, retry)
      requestNewerSnapshotIfNeeded(for: peer, transfer)
    }
    // Also send an empty append, in case the follower has already installed the snapshot but its
    // acknowledgement was lost. Such a follower accepts the append.
    let previous = max(log.base.index, transfer.snapshot.position.index)
    if previous <= log.last.index { sendAppend([], from: previous.next, to: peer) }
  }

  /// Requests a newer snapshot if a follower that lost its state replies to heartbeats but accepts
  /// no chunks. That happens when the offered snapshot is older than the start of the follower's
  /// log.
  private mutating func requestNewerSnapshotIfNeeded(
    for peer: NodeID, _ transfer: Progress.SnapshotTransfer
  ) {
    guard transfer.received == 0, commit > transfer.snapshot.position.index,
      let progress = role.leadership?.progress[peer], progress.needsState,
      let contact = progress.contact, now < contact + settings.maxElectionTimeout
    else { return }
    effects.snapshotWanted = true
  }

  mutating func handle(_ reply: SnapshotReply, from peer: NodeID) {
    guard case .snapshotting(var transfer)? = role.leadership?.progress[peer]?.flow else { return }
    guard transfer.snapshot.position == reply.position else {
      // The reply is for an earlier snapshot: the follower's disk hung, and it dropped this
      // transfer's chunks meanwhile. Resend now instead of waiting for the backed-off timeout.
      guard transfer.received == 0, transfer.isRepeated else { return }
      transfer.requestedAt = now
      return sendNextWindow(peer, transfer)
    }
    // If the follower reports fewer received bytes than before, either the reply is stale or the
    // follower restarted. Record the offset, but resend from there only after a timeout.
    let isNew = reply.received > transfer.received
    transfer.received = reply.received
    if isNew {
      if !transfer.isRepeated { transfer.timeout = now.since(transfer.requestedAt) * 2 }
      (transfer.requestedAt, transfer.isRepeated) = (now, false)
      role.leadership?.progress.update(peer) { [now] in $0.storedAt = now }
      sendNextWindow(peer, transfer)
    } else {
      role.leadership?.progress.update(peer) { $0.flow = .snapshotting(transfer) }
    }
  }

  private mutating func sendNextWindow(_ peer: NodeID, _ transfer: Progress.SnapshotTransfer) {
    role.leadership?.progress.update(peer) { $0.flow = .snapshotting(transfer) }
    effects.snapshotSends.append(
      SnapshotSendRequest(to: peer, snapshot: transfer.snapshot, offset: transfer.received))
  }

  // MARK: The follower's side

  mutating func accept(_ chunk: SnapshotChunk, from leader: NodeID) {
    guard !detectFork(at: chunk.snapshot.position) else { return }
    noteCommitted(chunk.snapshot.position.index)
    if needs(chunk.snapshot) {
      effects.chunks.append(chunk)
    } else {
      // Installing a snapshot older than the commit index would roll back the state (pitfall 33).
      sendAcknowledgement(to: leader)
    }
  }

  /// Returns whether this node should install `snapshot`. It should if the snapshot is ahead of the
  /// commit index or covers a corrupt entry. It also should if the local state machine is invalid
  /// and the log can be replayed on top of the snapshot.
  private func needs(_ snapshot: SnapshotDescriptor) -> Bool {
    let index = snapshot.position.index
    return index > commit || (log.faulty.first.map { $0 <= index } ?? false)
      || (!isStateValid && index >= log.base.index)
  }

  mutating func chunkWasStored(_ position: LogPosition, _ received: UInt64) {
    guard let leader = role.follower?.leader else { return }
    send(.snapshotReply(SnapshotReply(position: position, received: received)), to: leader)
  }

  /// Installs a complete, durable snapshot. If the log contains the snapshot's last position, later
  /// entries are kept; otherwise the log is discarded (pitfall 32).
  mutating func install(_ received: SnapshotDescriptor) {
    let index = received.position.index
    guard needs(received) else {
      if let leader = role.follower?.leader { sendAcknowledgement(to: leader) }
      return
    }
    // Ignore the snapshot if this node has become leader since it was sent. It comes from an
    // earlier term, and a leader never needs such a snapshot.
    guard !isLeader else { return }
    isStateValid = true
    checksums = []
    let follows = log.holds(received.position)
    configurations.reset(to: received, keepingTail: follows)
    if follows {
      log.compact(through: index)
      effects.compactThrough = index
    } else {
      effects.logWrites.append(log.reset(to: received))
    }
    snapshot = received
    commit = max(commit, index)
    noteCommitted(commit)
    handedOut = index
    logTime = max(logTime, received.logTime)
    effects.install = received
    markVerified(upTo: index)
    if let leader = role.follower?.leader { sendAcknowledgement(to: leader) }
  }
}
