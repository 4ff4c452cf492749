internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Snapshots: cut at the leader's marks, written on another thread, and installed on nodes that
/// have fallen behind.
struct Snapshots: Sendable {
  var repairer = SnapshotRepairer()
  private(set) var marking = Marking()
  /// Received states, until the next step of consensus installs one.
  private(set) var received: [(SnapshotDescriptor, Store)] = []

  /// The first index that the mark for a client's request can have, until that index is committed.
  private var requestedMark: (index: LogIndex, deadline: Instant)?

  var newestMark: StateMark? { marking.newest }

  func nextDeadline(_ node: inout ReplicaState) -> Instant {
    min(repairer.nextDeadline, idleDeadline(&node) ?? .distantFuture)
  }

  mutating func passDeadlines(_ node: inout ReplicaState) {
    if node.now >= repairer.nextDeadline { repairer.timedOut(&node) }
    if let deadline = idleDeadline(&node), node.now >= deadline { proposeMark(&node) }
  }

  // MARK: Requests

  /// A client wants a snapshot.
  mutating func request(_ node: inout ReplicaState) {
    node.hasSnapshotFailed = false
    requestedMark = requestedMark ?? (node.core.log.last.index.next, node.now + Fitness.hangTimeout)
    proposeMark(&node)
  }

  /// Responds early to requests that wait for a disk. This needs no timer: a node hears of its own
  /// full disk, and a leader with followers wakes up for every heartbeat.
  mutating func failBlockedRequests(_ requests: inout Requests, _ node: inout ReplicaState) {
    if node.diskIsFull { requests.failSnapshots(.snapshotDiskFull(node.settings.id), &node) }
    guard let (index, deadline) = requestedMark else { return }
    let isWaiting = node.core.isLeader && node.core.commit < min(index, node.core.log.last.index)
    guard !isWaiting || node.now >= deadline else { return }
    requestedMark = nil
    if isWaiting { requests.failSnapshots(.snapshotNotCommitted, &node) }
  }

  // MARK: Marks

  mutating func noteRequest(_ node: inout ReplicaState) {
    marking.called(at: node.now, node.settings.limits)
  }

  mutating func noteCommand(size: Int, at now: Instant) { marking.count(size, at: now) }

  mutating func noteDiskUsage(_ bytes: UInt64, _ node: inout ReplicaState) {
    node.diskBytes = bytes
    marking.uses(diskBytes: bytes)
  }

  /// When an idle leader proposes a mark early.
  private func idleDeadline(_ node: inout ReplicaState) -> Instant? {
    node.core.isLeader ? marking.quietDeadline(node.store.statistics, node.settings.limits) : nil
  }

  mutating func proposeMarkIfDue(_ node: inout ReplicaState) {
    guard node.core.isLeader, !marking.isProposed, marking.writing == nil,
      marking.isDue(node.store.statistics, diskBytes: node.diskBytes, node.settings.limits)
    else { return }
    proposeMark(&node)
  }

  mutating func proposeMark(_ node: inout ReplicaState) {
    guard !marking.isProposed else { return }
    marking.wasProposed()
    node.queue.proposals.append(Proposal(ticket: Marking.ticket, payload: .snapshotMark))
  }

  mutating func wasAppended(_ ticket: Ticket) {
    if ticket == Marking.ticket { marking.wasAppended() }
  }

  mutating func wasRejected(_ ticket: Ticket, at now: Instant) {
    if ticket == Marking.ticket { marking.wasRefused(at: now) }
  }

  mutating func consensusStepped(endingLeadership: Bool) {
    // Consensus has installed one of them, or needs none.
    if !received.isEmpty { received = [] }
    if endingLeadership { marking.ledNoMore() }
  }

  mutating func reachedMark(_ index: LogIndex, _ node: inout ReplicaState) {
    marking.reached(StateMark(index: index, hash: node.store.stateHash), diskBytes: node.diskBytes)
  }

  // MARK: Writing

  /// Every node takes a view at the same mark, so their files are equal. While the previous
  /// snapshot is being written this one waits, and a newer mark replaces it.
  mutating func cut(at mark: Entry, _ node: inout ReplicaState) {
    reachedMark(mark.index, &node)
    guard let (snapshot, view) = node.snapshot(at: mark.position, mark.logTime) else { return }
    marking.wait(snapshot, view)
    writeNext(&node)
  }

  /// Consensus cannot wait for a mark. If one in progress is not enough, it will ask again.
  mutating func cutNow(_ node: inout ReplicaState) {
    guard marking.writing == nil, marking.waiting == nil,
      let (snapshot, view) = node.snapshotOfApplied
    else { return }
    marking.wait(snapshot, view)
    writeNext(&node)
  }

  /// Nil if there is little to replay. It replaces a snapshot that is still being written.
  ///
  /// There is no mark at its position, so no other node has an equal file to repair it from. The
  /// previous snapshot and the log stay until the next mark, and can replace it.
  func snapshotAtStop(_ node: ReplicaState) -> (SnapshotDescriptor, StoreView)? {
    let isDue = marking.bytes >= node.settings.limits.lastSnapshotLeast || marking.writing != nil
    // On a full disk the log may lack entries, and it must not end before the snapshot.
    return node.isStopping && isDue && !node.diskIsFull ? node.snapshotOfApplied : nil
  }

  private mutating func writeNext(_ node: inout ReplicaState) {
    guard marking.writing == nil, let (snapshot, view) = marking.takeWaiting() else { return }
    marking.writing = snapshot.position
    node.hasSnapshotFailed = false
    node.effects.snapshots.append(.write(snapshot, view))
  }

  mutating func written(
    _ snapshot: SnapshotDescriptor, _ bytes: UInt64, _ requests: inout Requests,
    _ node: inout ReplicaState
  ) {
    defer { writeNext(&node) }
    let position = snapshot.position
    guard marking.wasWritten(position) else {
      // Its state turned out to be corrupt. A newer file has come from another node, and is right.
      let newest = node.core.stateIsSound ? node.core.snapshot?.position.index ?? .zero : .zero
      if newest <= position.index { node.effects.snapshots.append(.condemn(position.index)) }
      return
    }
    repairer.supersede(through: position)
    node.queue.inputs.append(.snapshotTaken(snapshot))
    node.effects.events.append(.wroteSnapshot(position, bytes: bytes))
    requests.snapshotWritten(position, bytes: bytes, &node)
    // Requests that still wait arrived while this one was being written.
    if marking.waiting == nil, node.core.isLeader, requests.awaitsSnapshot { proposeMark(&node) }
  }

  mutating func failed(
    _ position: LogPosition, _ requests: inout Requests, _ node: inout ReplicaState
  ) {
    _ = marking.wasWritten(position)
    node.hasSnapshotFailed = true
    requests.failSnapshots(.snapshotFailed(node.settings.id), &node)
    writeNext(&node)
  }

  /// The state has been corrupt since `index`, and so are the snapshots that were cut from it.
  mutating func condemn(from index: LogIndex, _ node: inout ReplicaState) {
    node.effects.snapshots.append(.condemn(index))
    marking.condemn()
  }

  // MARK: Transfer

  func send(_ chunk: SnapshotChunk, to peer: NodeID, _ node: inout ReplicaState) {
    guard node.core.isLeader else { return }
    let envelope = Envelope(
      from: node.settings.id, to: peer, term: node.core.term, message: .snapshotChunk(chunk))
    node.send(.raft(envelope), to: peer)
  }

  mutating func loaded(_ snapshot: SnapshotDescriptor, _ store: Store, _ node: inout ReplicaState) {
    guard store.stateHash == snapshot.stateHash else {
      return node.effects.events.append(
        .refusedSnapshot(
          snapshot.position, reason: "the snapshot's state does not match the stored hash"))
    }
    // Two may be ready in one step, and consensus chooses (pitfall 36).
    received.append((snapshot, store))
    node.queue.inputs.append(.snapshotReceived(snapshot))
  }

  /// Replaces the state by that of a received snapshot.
  mutating func install(_ snapshot: SnapshotDescriptor, _ node: inout ReplicaState) {
    guard let (_, store) = received.first(where: { $0.0 == snapshot }) else {
      preconditionFailure("Snapshots: \(snapshot.position) is to be installed but not loaded")
    }
    received = []
    node.replaceStore(with: store)
    node.cluster = snapshot.cluster
    _ = marking.takeWaiting()
    reachedMark(snapshot.position.index, &node)
    node.effects.events.append(.installedSnapshot(snapshot.position))
    repairer.supersede(through: snapshot.position)
  }
}

extension ReplicaState {
  /// Of the current state, which must be that after `position`.
  func snapshot(at position: LogPosition, _ time: LogTime) -> (SnapshotDescriptor, StoreView)? {
    guard let cluster, let membership = core.configurations.at(position.index) else { return nil }
    let snapshot = SnapshotDescriptor(
      position: position, logTime: time, membership: membership, cluster: cluster,
      stateHash: store.stateHash)
    return (snapshot, store.view())
  }

  /// Nil if the state cannot be trusted, or is that of a snapshot.
  fileprivate var snapshotOfApplied: (SnapshotDescriptor, StoreView)? {
    guard core.stateIsSound, case .entry(let entry)? = core.log.slot(at: store.appliedIndex) else {
      return nil
    }
    return snapshot(at: entry.position, entry.logTime)
  }
}
