internal import Determinism
internal import RaftTypes

// Entries evicted from memory are read back from the log files on demand, on another thread.
extension RaftNode {
  /// Evicts the oldest applied, durable entries from memory until `Limits.bodyBytes` remain. The
  /// last applied entry is kept, because a state machine may need its timestamp for a snapshot.
  mutating func evictEntries() {
    log.evict(through: handedOut.previous, keep: settings.limits.bodyBytes)
  }

  mutating func handleLogRead(_ entries: [Entry], of request: LogReadRequest) {
    switch request.purpose {
    case .replication(let peer): handleLogRead(entries, of: request, for: peer)
    case .repair(let peer): sendRepairReply(to: peer, with: entries)
    case .application: handleReplayRead(entries, of: request)
    }
  }

  // MARK: Log reads for a lagging follower

  /// Returns the entries to send to `peer`, starting at `next`. They total at most `limit` bytes,
  /// unless the first entry alone is larger. The result is empty if the entries are still being
  /// read from disk or are unreadable. If they are unreadable, `replicateTo` sends a snapshot
  /// instead.
  mutating func entries(for peer: NodeID, from next: LogIndex, limit: Int) -> [Entry] {
    let inMemory = log.entries(from: next, through: log.last.index, limit: limit)
    guard inMemory.isEmpty, case .onDisk(let position)? = log.slot(at: next),
      let cache = role.leadership?.progress[peer]?.readCache
    else { return inMemory }
    let cached = cache.entries(from: position, limit: limit)
    guard cached.isEmpty else { return cached }
    switch cache {
    case .requested(let first, let last) where first <= position && position <= last: break
    case .lost(position, _): break
    case .none, .requested, .here, .lost:
      let positions = log.onDisk(from: next, settings.limits)
      guard let first = positions.first, let last = positions.last else { break }
      effects.logReads.append(LogReadRequest(.replication(to: peer), positions))
      role.leadership?.progress.update(peer) { $0.readCache = .requested(first: first, last: last) }
    }
    return []
  }

  private mutating func handleLogRead(
    _ entries: [Entry], of request: LogReadRequest, for peer: NodeID
  ) {
    guard role.leadership?.progress[peer]?.readCache.awaits(request) == true else { return }
    let first = request.positions[0]
    let contiguous = Self.contiguousPrefix(entries, from: first)
    let now = now
    role.leadership?.progress.update(peer) {
      $0.readCache = contiguous.isEmpty ? .lost(first, at: now) : .here(contiguous)
    }
    // No snapshot can cover an uncommitted entry.
    if contiguous.isEmpty, first.index > commit, markFaultyIfUnloaded(first) { return }
    if contiguous.isEmpty, first.index > log.base.index,
      first.index > snapshot?.position.index ?? .zero
    {
      effects.snapshotWanted = true
    }
  }

  /// Whether a recent attempt to read the entry at `next` from disk failed. If so, the follower is
  /// sent a snapshot as soon as one covers that entry.
  func isUnreadable(_ next: LogIndex, _ progress: Progress) -> Bool {
    if case .lost(let position, _) = progress.readCache { position.index == next } else { false }
  }

  /// Allows a failed log read to be retried after an election timeout.
  mutating func retryFailedRead(for peer: NodeID, _ progress: Progress) {
    guard case .lost(_, let failedAt) = progress.readCache,
      now >= failedAt + settings.maxElectionTimeout
    else { return }
    role.leadership?.progress.update(peer) { $0.readCache = .none }
  }

  // MARK: Log reads to repair a peer's corrupt entries

  mutating func readForRepair(_ positions: [LogPosition], for peer: NodeID) {
    guard !repairing.contains(peer), !positions.isEmpty else { return }
    var wanted: [LogPosition] = []
    var weight = 0
    for position in positions {
      weight += log.weight(at: position.index)
      if weight > settings.limits.appendBytes, !wanted.isEmpty { break }
      wanted.append(position)
    }
    repairing.append(peer)
    effects.logReads.append(LogReadRequest(.repair(of: peer), wanted))
  }

  private mutating func sendRepairReply(to peer: NodeID, with entries: [Entry]) {
    repairing.removeAll { $0 == peer }
    guard !entries.isEmpty else { return }
    send(.repairReply(RepairReply(entries: entries, absent: [])), to: peer)
  }

  // MARK: Log reads for the local state machine

  /// Returns the next entries to apply when those entries were evicted from memory. If they have
  /// not been read back yet, this requests them from disk and returns an empty array. This is
  /// needed after a start with a large log, and when the state machine replays from an older state.
  mutating func readBackEntriesToApply() -> [Entry] {
    let next = handedOut.next
    guard case .onDisk(let position)? = log.slot(at: next) else { return [] }
    switch replay {
    case .requested(position, _): return []
    case .here(let entries) where entries.first?.position == position:
      replay = .none
      return entries
    case .lost(position, let failedAt) where now < failedAt + settings.maxElectionTimeout: return []
    case .none, .requested, .here, .lost:
      // Startup may have left uncommitted entries on disk too, and those must not be applied.
      let positions = log.onDisk(from: next, settings.limits).filter { $0.index <= commit }
      guard let last = positions.last else { return [] }
      replay = .requested(first: position, last: last)
      effects.logReads.append(LogReadRequest(.application, positions))
      return []
    }
  }

  /// Unreadable entries are marked corrupt, so that they are fetched from peers and rewritten.
  private mutating func handleReplayRead(_ entries: [Entry], of request: LogReadRequest) {
    guard replay.awaits(request) else { return }
    let contiguous = Self.contiguousPrefix(entries, from: request.positions[0])
    replay = contiguous.isEmpty ? .lost(request.positions[0], at: now) : .here(contiguous)
    guard contiguous.isEmpty, !markFaultyIfUnloaded(request.positions[0]) else { return }
    recordCorruption(of: request.positions)
  }

  /// Handles an unreadable entry that was neither loaded at startup nor applied, so that this node
  /// has no other copy. Marks it corrupt and becomes a follower. Returns false for any other entry.
  private mutating func markFaultyIfUnloaded(_ position: LogPosition) -> Bool {
    guard position.index > handedOut, position.index <= log.unloadedThrough,
      log.slot(at: position.index) == .onDisk(position)
    else { return false }
    becomeFollower(nil, in: term)
    log.markFaulty(position)
    return true
  }

  /// Returns the consecutive entries starting at `first`.
  private static func contiguousPrefix(_ entries: [Entry], from first: LogPosition) -> [Entry] {
    guard entries.first?.position == first else { return [] }
    let end = entries.indices.first { entries[$0].index != first.index + $0 }
    return Array(entries[..<(end ?? entries.endIndex)])
  }
}
