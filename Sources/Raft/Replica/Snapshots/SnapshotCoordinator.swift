internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import WriteAheadLog

/// Takes a snapshot whenever a `snapshotMark` log entry is applied and has it written in the
/// background. Also installs snapshots received from the leader.
struct SnapshotCoordinator: Sendable {
  var repairer = SnapshotRepairer()
  var sender = SnapshotSender()
  private(set) var scheduler = SnapshotScheduler()
  /// Received snapshots, held until the next Raft step installs one.
  private(set) var received: [(SnapshotDescriptor, Store)] = []
  private var isStoringChunk = false

  /// Tracks the `snapshotMark` log entry that will trigger a client-requested snapshot. `index` is
  /// the lowest index that the entry can have, and `deadline` is when it must be committed.
  private var requestedMark: (index: LogIndex, deadline: Instant)?

  var latestChecksum: StateChecksum? { scheduler.newest }

  func nextDeadline(_ node: inout ReplicaState) -> Instant {
    min(repairer.nextDeadline, idleDeadline(&node) ?? .distantFuture)
  }

  mutating func handleDeadlines(_ node: inout ReplicaState) {
    if node.now >= repairer.nextDeadline { repairer.timedOut(&node) }
    if let deadline = idleDeadline(&node), node.now >= deadline { proposeMark(&node) }
  }

  // MARK: Requests

  /// Starts a snapshot requested by a client.
  mutating func request(_ node: inout ReplicaState) {
    node.hasSnapshotFailed = false
    requestedMark =
      requestedMark ?? (
        node.core.log.last.index.next, node.now + LeaderEligibilityTracker.hangTimeout
      )
    proposeMark(&node)
  }

  /// Fails snapshot requests that are blocked by a full or hung disk. Needs no timer of its own,
  /// because it runs on every heartbeat and whenever the local disk fills up.
  mutating func failBlockedRequests(
    _ requests: inout ClientRequestCoordinator, _ node: inout ReplicaState
  ) {
    if node.diskIsFull {
      requests.failSnapshots(.snapshotDiskFull(node.settings.id, node.diskShortage), &node)
    }
    guard let (index, deadline) = requestedMark else { return }
    let isWaiting = node.core.isLeader && node.core.commit < min(index, node.core.log.last.index)
    guard !isWaiting || node.now >= deadline else { return }
    requestedMark = nil
    if isWaiting { requests.failSnapshots(.snapshotNotCommitted, &node) }
  }

  // MARK: Scheduling snapshots

  mutating func noteRequest(_ node: inout ReplicaState) {
    scheduler.recordCall(at: node.now, node.settings.limits)
  }

  mutating func noteCommand(size: Int, at now: Instant) { scheduler.recordCommand(size, at: now) }

  mutating func noteDiskUsage(_ bytes: UInt64, _ node: inout ReplicaState) {
    node.diskBytes = bytes
    scheduler.update(diskBytes: bytes)
  }

  /// When an idle leader should propose an early snapshot.
  private func idleDeadline(_ node: inout ReplicaState) -> Instant? {
    node.core.isLeader ? scheduler.idleDeadline(node.store.statistics, node.settings.limits) : nil
  }

  mutating func proposeMarkIfDue(_ node: inout ReplicaState) {
    guard node.core.isLeader, !scheduler.isProposed, scheduler.writing == nil,
      scheduler.isDue(node.store.statistics, diskBytes: node.diskBytes, node.settings.limits)
    else { return }
    proposeMark(&node)
  }

  mutating func proposeMark(_ node: inout ReplicaState) {
    guard !scheduler.isProposed else { return }
    scheduler.wasProposed()
    node.queue.proposals.append(
      Proposal(ticket: SnapshotScheduler.requestID, payload: .snapshotMark))
  }

  mutating func wasAppended(_ requestID: RequestID) {
    if requestID == SnapshotScheduler.requestID { scheduler.wasAppended() }
  }

  mutating func wasRejected(_ requestID: RequestID, at now: Instant) {
    if requestID == SnapshotScheduler.requestID { scheduler.wasRejected(at: now) }
  }

  mutating func consensusStepped(endingLeadership: Bool) {
    // Free the received snapshots. By now the Raft core has either installed one or declined them
    // all.
    if !received.isEmpty { received = [] }
    if endingLeadership { scheduler.leadershipEnded() }
  }

  mutating func reachedMark(_ index: LogIndex, _ node: inout ReplicaState) {
    scheduler.reached(
      StateChecksum(index: index, hash: node.store.stateHash), diskBytes: node.diskBytes)
  }

  // MARK: Writing

  /// Takes a snapshot when a `snapshotMark` log entry is applied. All nodes do so at the same
  /// entry, so their files are identical. If another snapshot is still being written, this one
  /// waits and replaces any snapshot that was already waiting.
  mutating func capture(at mark: Entry, _ node: inout ReplicaState) {
    reachedMark(mark.index, &node)
    guard let (snapshot, view) = node.snapshot(at: mark.position, mark.logTime) else { return }
    scheduler.enqueue(snapshot, view)
    writeNext(&node)
  }

  /// Takes a snapshot at the applied index, without waiting for a `snapshotMark` log entry. Does
  /// nothing if a snapshot is in progress; the Raft core repeats its request if needed.
  mutating func captureNow(_ node: inout ReplicaState) {
    guard scheduler.writing == nil, scheduler.waiting == nil,
      let (snapshot, view) = node.snapshotOfApplied
    else { return }
    scheduler.enqueue(snapshot, view)
    writeNext(&node)
  }

  /// The snapshot to write at shutdown, or nil if there is little log to replay. It replaces any
  /// snapshot still being written.
  ///
  /// Peers take no snapshot at this index, so the file cannot be repaired from their copies. The
  /// previous snapshot and the log are kept as a fallback until the next cluster-wide snapshot.
  func snapshotAtStop(_ node: ReplicaState) -> (SnapshotDescriptor, StoreView)? {
    let isDue =
      scheduler.bytes >= node.settings.limits.minShutdownSnapshotBytes || scheduler.writing != nil
    // Skip the snapshot if the disk is full. Some applied entries may not have reached the on-disk
    // log, and the shutdown snapshot must not be ahead of that log.
    return node.isStopping && isDue && !node.diskIsFull ? node.snapshotOfApplied : nil
  }

  private mutating func writeNext(_ node: inout ReplicaState) {
    guard scheduler.writing == nil, let (snapshot, view) = scheduler.takeWaiting() else { return }
    scheduler.writing = snapshot.position
    node.hasSnapshotFailed = false
    node.effects.snapshots.append(.write(snapshot, view))
  }

  mutating func written(
    _ snapshot: SnapshotDescriptor, _ bytes: UInt64, _ requests: inout ClientRequestCoordinator,
    _ node: inout ReplicaState
  ) {
    defer { writeNext(&node) }
    let position = snapshot.position
    guard scheduler.wasWritten(position) else {
      // This snapshot was taken from a store that had diverged from the cluster. Invalidate the
      // file, unless a newer valid snapshot has arrived from a peer.
      let newest = node.core.isStateValid ? node.core.snapshot?.position.index ?? .zero : .zero
      if newest <= position.index { node.effects.snapshots.append(.invalidate(position.index)) }
      return
    }
    repairer.supersede(through: position)
    node.queue.inputs.append(.snapshotTaken(snapshot))
    node.effects.events.append(.wroteSnapshot(position, bytes: bytes))
    requests.snapshotWritten(position, bytes: bytes, &node)
    // Snapshot requests that are still pending arrived while this snapshot was being written, so
    // start another for them.
    if scheduler.waiting == nil, node.core.isLeader, requests.awaitsSnapshot { proposeMark(&node) }
  }

  mutating func failed(
    _ position: LogPosition, _ cause: SpaceShortage?, _ requests: inout ClientRequestCoordinator,
    _ node: inout ReplicaState
  ) {
    _ = scheduler.wasWritten(position)
    (node.hasSnapshotFailed, node.snapshotShortage) = (true, cause)
    let id = node.settings.id
    requests.failSnapshots(cause.map { .snapshotDiskFull(id, $0) } ?? .snapshotFailed(id), &node)
    writeNext(&node)
  }

  /// Invalidates all snapshots at or after `index`, because this node's store had diverged from the
  /// cluster's by that index.
  mutating func invalidate(from index: LogIndex, _ node: inout ReplicaState) {
    node.effects.snapshots.append(.invalidate(index))
    scheduler.invalidate()
  }

  // MARK: Transfer

  /// Drops a chunk that arrives while another is being stored. The leader repeats a chunk until it
  /// is acknowledged, so the copies would otherwise fill the memory of a node whose disk hangs.
  mutating func store(_ chunk: SnapshotChunk, _ node: inout ReplicaState) {
    guard !isStoringChunk else { return }
    isStoringChunk = true
    node.effects.snapshots.append(.store(chunk))
  }

  mutating func chunkStored(_ position: LogPosition, received: UInt64?, _ node: inout ReplicaState)
  {
    isStoringChunk = false
    if let received { node.queue.inputs.append(.chunkStored(position, received: received)) }
  }

  mutating func loaded(_ snapshot: SnapshotDescriptor, _ store: Store, _ node: inout ReplicaState) {
    guard store.stateHash == snapshot.stateHash else {
      return node.effects.events.append(
        .rejectedSnapshot(
          snapshot.position, reason: "the snapshot's state does not match the stored hash"))
    }
    // Keep every received snapshot, because two may finish loading in the same event-loop
    // iteration. The Raft core chooses which one to install (pitfall 36).
    received.append((snapshot, store))
    node.queue.inputs.append(.snapshotReceived(snapshot))
  }

  /// Replaces the state by that of a received snapshot.
  mutating func install(_ snapshot: SnapshotDescriptor, _ node: inout ReplicaState) {
    guard let (_, store) = received.first(where: { $0.0 == snapshot }) else {
      preconditionFailure(
        "SnapshotCoordinator: \(snapshot.position) is to be installed but not loaded")
    }
    received = []
    node.replaceStore(with: store)
    node.cluster = snapshot.cluster
    _ = scheduler.takeWaiting()
    reachedMark(snapshot.position.index, &node)
    node.effects.events.append(.installedSnapshot(snapshot.position))
    repairer.supersede(through: snapshot.position)
  }
}

extension ReplicaState {
  /// Captures the current state. `position` must be the last applied entry.
  func snapshot(at position: LogPosition, _ time: LogTime) -> (SnapshotDescriptor, StoreView)? {
    guard let cluster, let membership = core.configurations.at(position.index) else { return nil }
    let snapshot = SnapshotDescriptor(
      position: position, logTime: time, membership: membership, cluster: cluster,
      stateHash: store.stateHash)
    return (snapshot, store.view())
  }

  /// A snapshot at the applied index. Nil if the key-value state is known to be wrong, or if the
  /// last applied entry is corrupt or no longer in the log.
  fileprivate var snapshotOfApplied: (SnapshotDescriptor, StoreView)? {
    guard core.isStateValid, let slot = core.log.slot(at: store.appliedIndex) else { return nil }
    if case .onDisk(let position) = slot { return snapshot(at: position, store.appliedTime) }
    guard case .entry(let entry) = slot else { return nil }
    return snapshot(at: entry.position, entry.logTime)
  }
}
