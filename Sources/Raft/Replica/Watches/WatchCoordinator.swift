internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// Serves local clients' watches from this node's applied state, whether it is leader or follower.
struct WatchCoordinator: Sendable {
  private var table = WatchTable()
  /// The hash of the permissions at the time that the open watches were last authorized. A
  /// different hash triggers a recheck.
  private var authorizedBy: UInt64 = 0
  /// How much more work may be spent on watches in this event-loop iteration, in `EntryApplyBudget`
  /// units. A limit is needed because one write may be copied to thousands of watches.
  private var budget = 0
  private var deferred = ChunkedQueue<UInt64>()

  /// The maximum changes searched directly on the event loop, about 0.1 ms of work.
  private static let inlineSearchLimit = 1000
  /// Maximum changed keys to look up individually in the watch index. If more keys changed, all
  /// waiting watches are woken instead.
  private static let keyLookupLimit = 1000
  private static let bytesPerItem = 2048

  var count: Int { table.count }

  /// When watches next need attention. Deferred watches resume after 100 µs, which lets the event
  /// loop serve its sockets in between.
  func nextDeadline(after now: Instant) -> Instant {
    deferred.isEmpty ? table.nextDeadline : min(table.nextDeadline, now + .microseconds(100))
  }

  /// Resets the work budget, then serves the watches that were deferred when an earlier event-loop
  /// iteration ran out of budget, oldest first.
  mutating func beginStep(_ node: inout ReplicaState) {
    budget = node.settings.limits.workPerStep
    while budget > 0, let tag = deferred.first {
      deferred.removeFirst()
      deferred.letGo(2)
      guard table[tag]?.stage == .deferred else { continue }
      table.update(tag) { $0.stage = .idle }
      requestNext(tag, &node)
    }
  }

  // MARK: Clients

  /// Opens a watch. Nothing is sent until the client requests the first event.
  /// - Parameter acknowledged: The latest write response relayed from the leader. A watch without a
  ///   start revision begins after that write, so that a follower's client does not receive its own
  ///   earlier writes as events.
  mutating func subscribe(
    _ call: ClientCall, _ tag: UInt64, after acknowledged: ReplyHeader?, _ node: inout ReplicaState
  ) {
    let (query, mode, start): (WatchQuery, Watch.NotificationKind, Revision?)
    switch call.request {
    case .watch(let watch):
      (query, mode) = (watch, .events)
      start = watch.from.map { Revision(max($0.number, 1) - 1) }
    case .awaitChange(let read, let after):
      (query, mode, start) = (WatchQuery(range: read.range), .value(read), after)
    case .write, .read, .transferLeadership, .takeSnapshot, .clusterStatus, .changeMembership,
      .membership, .raiseLevel, .examine, .services:
      return end(tag, .badRequest("this request type cannot be streamed"), &node)
    }
    guard !node.isReplayingLog else {
      return end(tag, node.isRemoved ? .notMember : .replayingLog, &node)
    }
    if let denial = node.store.refusal(of: call.request, by: call.caller) {
      return end(tag, ClientError(denial), &node)
    }
    guard !node.isRemoved else { return end(tag, .notMember, &node) }
    guard !node.isIsolated || call.waitsForLeader else { return end(tag, .isolated, &node) }
    guard count < node.settings.limits.watches else {
      let message = "this node has reached its limit of \(count) watches; use another node"
      return end(tag, .transient(.overloaded, message), &node)
    }
    let timeout = min(call.timeoutMilliseconds, node.settings.limits.timeoutMilliseconds)
    let isEndless = call.timeoutMilliseconds == .max && mode == .events
    let end = isEndless ? .distantFuture : node.now + .milliseconds(UInt64(timeout))
    let latest = [node.header, acknowledged].compactMap(\.self).max { $0.index < $1.index }
    let origin = start == nil ? latest : nil
    table.add(
      Watch(
        query: query, mode: mode,
        minIndex: max(call.minIndex ?? .zero, origin?.index ?? .zero),
        caller: call.caller, waitsForLeader: call.waitsForLeader,
        position: WatchPosition(start ?? origin?.revision ?? node.store.revision),
        nextDeadline: min(query.nextProgress(after: node.now), end), end: end), tag)
  }

  /// Handles a watch client's request for its next notification.
  mutating func requestNext(_ tag: UInt64, _ node: inout ReplicaState) {
    guard let watch = table[tag], watch.stage == .idle else { return }
    if let outage = outage(&node), node.mustEndWatches || !watch.waitsForLeader {
      return end(tag, outage, &node)
    }
    guard watch.end > node.now || watch.mode != .events else { return end(tag, nil, &node) }
    // Delay notifications until `minIndex` is applied. Also delay them if this node has had no
    // leader for so long that it may have missed a revocation of the user's permission.
    guard watch.minIndex <= node.store.appliedIndex, !node.isIsolated else {
      return table.markAwaitingIndex(tag)
    }
    table.update(tag) { $0.stage = .waiting }
    serve(tag, &node)
  }

  /// Requests a progress notification for a watch. It is sent after any pending events.
  mutating func requestProgress(_ tag: UInt64, _ node: inout ReplicaState) {
    table.update(tag) { $0.isProgressRequested = true }
    if table.notifiedRevision == node.store.revision, table[tag]?.stage == .waiting {
      table.advanceToNotifiedRevision(tag)
    }
    serve(tag, &node)
  }

  mutating func unsubscribe(_ tag: UInt64) { table.remove(tag) }

  // MARK: Serving

  /// Sends a waiting watch its pending events, if any.
  private mutating func serve(_ tag: UInt64, _ node: inout ReplicaState) {
    guard let watch = table[tag], watch.stage == .waiting, node.core.stateIsSound else { return }
    guard watch.hasStarted else { return begin(watch, tag, &node) }
    let newest = node.store.revision
    guard watch.position.revision < newest || watch.position.key != nil else {
      // A watch that starts at a future revision has no progress to report yet.
      if watch.isProgressRequested, watch.position.revision == newest {
        send(.progress(newest), to: tag, &node)
      }
      return
    }
    guard budget > 0 else {
      table.update(tag) { $0.stage = .deferred }
      return deferred.append(tag)
    }
    budget -= 1
    guard !node.store.hasChanges(after: watch.position, beyond: Self.inlineSearchLimit) else {
      table.update(tag) { $0.stage = .searching }
      return node.offload(.changes(tag, after: watch.position, watch.query))
    }
    let page = Result { () throws(StoreRejection) in
      try node.store.changes(after: watch.position, watch.query)
    }
    handleChanges(tag, page, &node)
  }

  private mutating func begin(_ watch: Watch, _ tag: UInt64, _ node: inout ReplicaState) {
    table.update(tag) { $0.hasStarted = true }
    let (start, newest) = (watch.position.revision, node.store.revision)
    switch watch.mode {
    case .events:
      guard start.next < node.store.oldestChange else {
        return send(.watching(from: start), to: tag, &node)
      }
      guard watch.query.from == nil else {
        return end(tag, ClientError(.compacted(oldest: node.store.oldestChange)), &node)
      }
      // The implicit start revision was compacted while this node caught up. The client requested
      // no specific revision, so start from the current one.
      table.update(tag) { $0.position = WatchPosition(newest) }
      send(.watching(from: newest), to: tag, &node)
    case .value(let query):
      guard start < newest else { return }
      // Determine whether the watched data changed after `start`. For a single existing key, its
      // `modRevision` is enough. A missing key or a range needs a history search. If that history
      // has been compacted, the current value is sent instead.
      let put =
        query.range.end == .single ? (try? node.store.read(query))?.items.first?.modRevision : nil
      // Keep waiting if the key is unchanged. With start revision 0, wait for a missing key to be
      // created, ignoring any earlier deletion.
      if put.map({ $0 <= start }) ?? (start == Revision(0)) {
        table.update(tag) { $0.position = WatchPosition(newest) }
      } else if put == nil, start.next >= node.store.oldestChange {
        serve(tag, &node)
      } else {
        sendValue(query, to: tag, &node)
      }
    }
  }

  /// Handles the result of a history search for a watch.
  mutating func handleChanges(
    _ tag: UInt64, _ result: Result<ChangePage, StoreRejection>, _ node: inout ReplicaState
  ) {
    guard let watch = table[tag], watch.stage != .idle else { return }
    switch result {
    case .failure(let rejection): end(tag, ClientError(rejection), &node)
    case .success(let page):
      table.update(tag) { ($0.position, $0.stage) = (page.end, .waiting) }
      guard !page.revisions.isEmpty else {
        if let outage = outage(&node), !watch.waitsForLeader { return end(tag, outage, &node) }
        // Check for more events, because new writes may have been applied while the background
        // thread searched the history.
        if page.end.revision < node.store.revision || watch.isProgressRequested {
          serve(tag, &node)
        }
        return
      }
      budget -= page.revisions.reduce(0) { $0 + $1.size } / Self.bytesPerItem
      switch watch.mode {
      case .events: send(.changes(page.revisions), to: tag, &node)
      case .value(let query): sendValue(query, to: tag, &node)
      }
    }
  }

  private mutating func sendValue(_ query: RangeQuery, to tag: UInt64, _ node: inout ReplicaState) {
    do throws(StoreRejection) { send(.range(try node.store.read(query)), to: tag, &node) } catch {
      end(tag, ClientError(error), &node)
    }
  }

  private mutating func send(_ body: ClientReply.Body, to tag: UInt64, _ node: inout ReplicaState) {
    let now = node.now
    table.update(tag) { watch in
      watch.stage = .idle
      if case .progress = body { watch.isProgressRequested = false }
      watch.nextDeadline = min(watch.query.nextProgress(after: now), watch.end)
    }
    let reply = ClientReply(stamp: node.header, body: body)
    node.effects.notifications.append(WatchNotification(tag: tag, body: .reply(reply)))
  }

  private mutating func end(_ tag: UInt64, _ error: ClientError?, _ node: inout ReplicaState) {
    table.remove(tag)
    node.effects.notifications.append(WatchNotification(tag: tag, body: .end(error)))
  }

  // MARK: Node state changes

  /// Notifies watches after entries were applied.
  mutating func stateAdvanced(_ node: inout ReplicaState) {
    if authorizedBy != node.store.rightsHash { authorize(&node) }
    let newest = node.store.revision
    defer { table.notifiedRevision = newest }
    for tag in table.takeReady(node.store.appliedIndex) {
      table.update(tag) { $0.stage = .waiting }
      serve(tag, &node)
    }
    guard table.isAnyWaiting, newest > table.notifiedRevision else { return }
    guard
      let keys = node.store.changedKeys(after: table.notifiedRevision, most: Self.keyLookupLimit)
    else {
      return wake(table.waiting, &node)
    }
    // A watch that matches several changed keys is notified only once. Notifying a watch removes it
    // from the watch index, so the lookups for later keys do not find it.
    for key in keys { wake(table.tags(waitingFor: key), &node) }
  }

  /// Wakes the watches after a snapshot has replaced the store. They read the events that they
  /// missed from the new store's history.
  mutating func stateReplaced(_ node: inout ReplicaState) {
    table.notifiedRevision = Revision(0)
    stateAdvanced(&node)
  }

  private mutating func wake(_ tags: [UInt64], _ node: inout ReplicaState) {
    for tag in tags {
      table.advanceToNotifiedRevision(tag)
      serve(tag, &node)
    }
  }

  /// Ends the watches that are no longer permitted.
  private mutating func authorize(_ node: inout ReplicaState) {
    authorizedBy = node.store.rightsHash
    guard node.store.asksWhoCalls else { return }
    for tag in table.all {
      guard let watch = table[tag],
        let denial = node.store.refusal(of: .watch(watch.query), by: watch.caller)
      else { continue }
      end(tag, ClientError(denial), &node)
    }
  }

  mutating func isolationChanged(_ node: inout ReplicaState) {
    guard node.isIsolated else { return stateAdvanced(&node) }
    for tag in table.all where table[tag]?.waitsForLeader == false { end(tag, .isolated, &node) }
  }

  // MARK: Deadlines

  /// Sends progress notifications and ends timed-out watches.
  mutating func handleDeadlines(_ node: inout ReplicaState) {
    let now = node.now
    table.leaderlessDeadline =
      node.core.leader == nil
      ? table.leaderlessDeadline ?? now + node.settings.leaderTimeout * 2 : nil
    if node.mustEndWatches || table.shouldReportOutage(at: now), count > 0 {
      endUnservableWatches(&node)
    }
    for tag in table.expired(at: now) {
      guard let watch = table[tag] else { continue }
      guard watch.mode == .events else {
        expire(watch, tag, &node)
        continue
      }
      guard watch.end > now else {
        // If the client has no request outstanding, `requestNext` ends the timed-out watch later.
        if watch.stage != .idle { end(tag, nil, &node) }
        continue
      }
      // Send a progress notification only if the watch has received every event up to the current
      // revision.
      if isCaughtUp(watch, &node) {
        table.advanceToNotifiedRevision(tag)
        send(.progress(node.store.revision), to: tag, &node)
      }
      table.reschedule(tag, for: watch.query.nextProgress(after: now))
    }
  }

  private func isCaughtUp(_ watch: Watch, _ node: inout ReplicaState) -> Bool {
    watch.stage == .waiting && watch.hasStarted && table.notifiedRevision == node.store.revision
      && !node.isReplayingLog
  }

  /// Ends a long poll that has timed out. The client resumes from the revision in the response, so
  /// that revision must not be past any change that the client has not received.
  private mutating func expire(_ watch: Watch, _ tag: UInt64, _ node: inout ReplicaState) {
    let known = isCaughtUp(watch, &node) ? table.notifiedRevision : watch.position.revision
    let revision = node.isReplayingLog ? known : min(node.store.revision, known)
    let header = ReplyHeader(
      node: node.settings.id, term: node.core.term, index: node.store.appliedIndex,
      revision: revision)
    let reply = ClientReply(stamp: header, body: .progress(revision))
    node.effects.notifications.append(WatchNotification(tag: tag, body: .reply(reply)))
    table.remove(tag)
  }

  /// Ends watches when this node stops or loses contact with the cluster, so that clients switch
  /// nodes. If a client is not currently waiting for a notification, its watch ends when it
  /// requests the next one.
  mutating func endUnservableWatches(_ node: inout ReplicaState) {
    guard let outage = outage(&node) else { return }
    for tag in table.listening where node.mustEndWatches || table[tag]?.waitsForLeader == false {
      end(tag, outage, &node)
    }
  }

  /// The reason that this node cannot serve watches, or nil if it can.
  private func outage(_ node: inout ReplicaState) -> ClientError? {
    let advice = "resume the watch on another node from the last revision received"
    if node.isStopping {
      let leader = node.core.isLeader ? nil : node.leaderHint
      return .transient(.stopping, "this node is stopping; \(advice)", leader: leader)
    }
    if node.isRemoved { return .notMember }
    if let error = node.supersededError { return error }
    if node.missesEntries {
      let problem = node.diskIsFull ? "is full" : "does not respond"
      return .transient(.timeout, "this node's disk \(problem); \(advice)")
    }
    guard let from = table.leaderlessDeadline, from <= node.now else { return nil }
    return .transient(.noQuorum, "this node has lost contact with the cluster; \(advice)")
  }
}

extension ReplicaState {
  /// Whether all watches must end, including those that normally stay open while there is no
  /// leader.
  fileprivate var mustEndWatches: Bool {
    isStopping || isRemoved || missesEntries || supersededError != nil
  }

  /// Whether this follower's disk is hung, so that it acknowledges nothing and the leader stops
  /// sending it entries.
  fileprivate var missesEntries: Bool { diskIsHung && !core.isLeader }
}

extension WatchQuery {
  fileprivate func nextProgress(after now: Instant) -> Instant {
    progress.map { now + .milliseconds(UInt64($0)) } ?? .distantFuture
  }
}
