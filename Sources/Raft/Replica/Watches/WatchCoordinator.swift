internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// Serves local clients' watches from this node's applied state, whether it is leader or follower.
///
/// Work that concerns many watches is spread over steps: finding the watches that a change matches,
/// reading their events, firing their timers and rechecking them each have a budget.
struct WatchCoordinator: Sendable {
  private var table = WatchTable()
  /// The hash of the permissions at the time that the open watches were last authorized. A
  /// different hash triggers a recheck.
  private var authorizedBy: UInt64 = 0
  /// How much more work may be spent on watches in this event-loop iteration, in `EntryApplyBudget`
  /// units. A limit is needed because one write may be copied to thousands of watches.
  private var budget = 0
  private var deferred = ChunkedQueue<UInt64>()
  /// How many more watches may be woken by a change, started after catching up, and rechecked in
  /// this event-loop iteration. The budgets are separate, so that no kind of work starves another.
  private var wakeupBudget = 0
  private var readyBudget = 0
  private var recheckBudget = 0
  /// Whether watches in the `awaitingIndex` stage may be ready.
  private var hasReadyWatches = false
  /// The next tag of the scan that ends unauthorized and unservable watches, while one is running.
  private var recheckCursor: UInt64?
  private var needsRecheck = false
  private var wasUnservable = false
  /// The last page read. Watches of the same keys share its copies of the values.
  private var lastPage: (start: WatchPosition, query: WatchQuery, page: ChangePage)?
  /// Defers all events, while too many are on their way to other threads.
  var isThrottled = false

  var count: Int { table.count }

  /// When watches next need attention.
  func nextDeadline(after now: Instant) -> Instant {
    let deadline = table.nextDeadline
    let resumption = now + (isThrottled ? Limits.throttledWatchPause : Limits.watchPause)
    guard deadline > now else { return resumption }
    let hasWork =
      !deferred.isEmpty || table.hasWakeups || hasReadyWatches || needsRecheck
      || recheckCursor != nil
    return hasWork ? min(deadline, resumption) : deadline
  }

  /// Resets the work budget, then serves the watches that were deferred when an earlier event-loop
  /// iteration ran out of budget, oldest first.
  mutating func beginStep(_ node: inout ReplicaState) {
    let work = node.settings.limits.workPerStep
    (budget, wakeupBudget, readyBudget, recheckBudget) = (isThrottled ? 0 : work, work, work, work)
    for _ in 0..<budget {
      guard budget > 0, let tag = deferred.first else { break }
      deferred.removeFirst()
      deferred.letGo(2)
      guard table[tag]?.stage == .deferred else { continue }
      table.update(tag) { $0.stage = .idle }
      requestNext(tag, &node)
    }
    if node.isIsolated { hasReadyWatches = false }
    wake(&node)
    recheck(&node)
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
    if let denial = node.store.rejection(of: call.request, by: call.caller) {
      return end(tag, ClientError(denial), &node)
    }
    guard !node.isRemoved else { return end(tag, .notMember, &node) }
    guard !node.isIsolated || call.waitsForLeader else { return end(tag, .isolated, &node) }
    guard count < node.settings.limits.watches else {
      return end(tag, .tooManyWatches, &node)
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
        caller: call.caller, authorizedBy: node.store.authHash,
        waitsForLeader: call.waitsForLeader,
        position: WatchPosition(start ?? origin?.revision ?? node.store.revision),
        nextDeadline: min(query.nextProgress(after: node.now), end), end: end), tag)
  }

  /// Handles a watch client's request for its next notification.
  mutating func requestNext(_ tag: UInt64, _ node: inout ReplicaState) {
    guard let watch = table[tag], watch.stage == .idle else { return }
    if let outage = outage(ending: watch, &node) { return end(tag, outage, &node) }
    guard watch.end > node.now || watch.mode != .events else { return end(tag, nil, &node) }
    // Delay notifications until `minIndex` is applied. Also delay them if this node has had no
    // leader for so long that it may have missed a revocation of the user's permission.
    guard watch.minIndex <= node.store.appliedIndex, !node.isIsolated else {
      return table.update(tag) { $0.stage = .awaitingIndex }
    }
    table.update(tag) { $0.stage = .waiting }
    serve(tag, &node)
  }

  /// Requests a progress notification for a watch. It is sent after the events that are pending
  /// now. It does not wait for later ones, because under steady writes there are always more.
  mutating func requestProgress(_ tag: UInt64, _ node: inout ReplicaState) {
    let newest = node.store.revision
    table.update(tag) { $0.progressTarget = newest }
    if table[tag]?.stage == .waiting { table.advanceToNotifiedRevision(tag) }
    serve(tag, &node)
  }

  mutating func unsubscribe(_ tag: UInt64) { table.remove(tag) }

  // MARK: Serving

  /// Sends a waiting watch its pending events, if any.
  private mutating func serve(_ tag: UInt64, _ node: inout ReplicaState) {
    guard let watch = table[tag], watch.stage == .waiting, node.core.isStateValid else { return }
    guard watch.hasStarted else { return begin(watch, tag, &node) }
    let newest = node.store.revision
    if watch.position.key == nil {
      let delivered = watch.position.revision
      // A watch that starts at a future revision has no progress to report yet.
      if let target = watch.progressTarget, target <= delivered, delivered <= newest {
        return send(.progress(delivered), to: tag, &node)
      }
      guard delivered < newest else { return }
    }
    guard budget > 0 else { return deferDelivery(tag) }
    budget -= 1
    if let lastPage, lastPage.start == watch.position, lastPage.query.hasEvents(of: watch.query) {
      return handleChanges(tag, .success(lastPage.page), &node)
    }
    let changes = node.store.changeCount(after: watch.position, limit: Limits.inlineWatchSearch)
    guard changes <= Limits.inlineWatchSearch else {
      table.update(tag) { $0.stage = .searching }
      return node.offload(.changes(tag, after: watch.position, watch.query))
    }
    budget -= changes / Limits.searchedChangesPerWorkUnit
    let result = Result { () throws(StoreRejection) in
      try node.store.changes(after: watch.position, watch.query)
    }
    if case .success(let page) = result { lastPage = (watch.position, watch.query, page) }
    handleChanges(tag, result, &node)
  }

  private mutating func deferDelivery(_ tag: UInt64) {
    table.update(tag) { $0.stage = .deferred }
    deferred.append(tag)
  }

  private mutating func begin(_ watch: Watch, _ tag: UInt64, _ node: inout ReplicaState) {
    // A long poll may respond with a large value at once.
    guard watch.mode == .events || budget > 0 else { return deferDelivery(tag) }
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
      let key = RangeQuery(range: query.range, content: .keysOnly)
      let put =
        query.range.end == .single ? (try? node.store.read(key))?.items.first?.modRevision : nil
      // Keep waiting if the key is unchanged. With start revision 0, wait for a missing key to be
      // created, ignoring any earlier deletion. An older write proves nothing if `start` was lost
      // in a restore, because the client may have seen a later one.
      let mayBeLost = node.store.mayHaveLost(start)
      if put.map({ mayBeLost ? $0 == start : $0 <= start }) ?? (start == Revision(0)) {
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
      // A background search may complete when nothing more can be sent. It is then repeated.
      let canSend = watch.mode == .events ? !isThrottled : budget > 0
      if watch.stage == .searching, !page.revisions.isEmpty, !canSend { return deferDelivery(tag) }
      table.update(tag) { ($0.position, $0.stage) = (page.end, .waiting) }
      guard !page.revisions.isEmpty else {
        if let outage = outage(ending: watch, &node) { return end(tag, outage, &node) }
        // Check for more events, because new writes may have been applied while the background
        // thread searched the history.
        if page.end.revision < node.store.revision || watch.progressTarget != nil {
          serve(tag, &node)
        }
        return
      }
      budget -= page.revisions.reduce(0) { $0 + $1.size } / Limits.eventBytesPerWorkUnit
      budget -= page.revisions.reduce(0) { $0 + $1.events.count } / Limits.eventsPerWorkUnit
      switch watch.mode {
      case .events: send(.changes(page.revisions), to: tag, &node)
      case .value(let query): sendValue(query, to: tag, &node)
      }
    }
  }

  private mutating func sendValue(_ query: RangeQuery, to tag: UInt64, _ node: inout ReplicaState) {
    do throws(StoreRejection) {
      let result = try node.store.read(query)
      budget -= result.items.reduce(0) { $0 + 1 + $1.value.count / Limits.eventBytesPerWorkUnit }
      send(.range(result), to: tag, &node)
    } catch {
      end(tag, ClientError(error), &node)
    }
  }

  private mutating func send(_ body: ClientReply.Body, to tag: UInt64, _ node: inout ReplicaState) {
    // The recheck may not have reached this watch yet.
    let isRecheckDue = needsRecheck || recheckCursor != nil || authorizedBy != node.store.authHash
    if isRecheckDue, let denial = denial(of: tag, &node) { return end(tag, denial, &node) }
    let now = node.now
    table.update(tag) { watch in
      watch.stage = .idle
      if case .progress = body { watch.progressTarget = nil }
      watch.nextDeadline = min(watch.query.nextProgress(after: now), watch.end)
    }
    let reply = ClientReply(header: node.header, body: body)
    node.effects.notifications.append(WatchNotification(tag: tag, body: .reply(reply)))
  }

  private mutating func end(_ tag: UInt64, _ error: ClientError?, _ node: inout ReplicaState) {
    table.remove(tag)
    node.effects.notifications.append(WatchNotification(tag: tag, body: .end(error)))
  }

  // MARK: Node state changes

  /// Notifies watches after entries were applied.
  mutating func stateAdvanced(_ node: inout ReplicaState) {
    lastPage = nil
    if authorizedBy != node.store.authHash {
      authorizedBy = node.store.authHash
      requestRecheck(&node)
    }
    table.recordChanges(in: &node.store)
    hasReadyWatches = true
    wake(&node)
  }

  /// Wakes the watches after a snapshot has replaced the store. They read the events that they
  /// missed from the new store's history.
  mutating func stateReplaced(_ node: inout ReplicaState) {
    table.wakeAll()
    stateAdvanced(&node)
  }

  private mutating func wake(_ node: inout ReplicaState) {
    while wakeupBudget > 0, table.hasWakeups {
      for tag in table.takeWakeups(budget: &wakeupBudget) { serve(tag, &node) }
    }
    while hasReadyWatches, let tag = table.firstReady(node.store.appliedIndex) {
      guard readyBudget > 0 else { return }
      readyBudget -= 1
      table.update(tag) { $0.stage = .waiting }
      serve(tag, &node)
    }
    hasReadyWatches = false
  }

  mutating func isolationChanged(_ node: inout ReplicaState) {
    if node.isIsolated { requestRecheck(&node) } else { stateAdvanced(&node) }
  }

  // MARK: Rechecking

  /// A running scan finishes before the next begins, so that frequent changes starve no watch.
  private mutating func requestRecheck(_ node: inout ReplicaState) {
    needsRecheck = count > 0
    recheck(&node)
  }

  /// Continues to end the watches that are no longer permitted or cannot be served.
  private mutating func recheck(_ node: inout ReplicaState) {
    while recheckBudget > 0, needsRecheck || recheckCursor != nil {
      if recheckCursor == nil { needsRecheck = false }
      var tags = table.tags(from: recheckCursor ?? 0, limit: recheckBudget + 1)
      recheckCursor = tags.count > recheckBudget ? tags.popLast() : nil
      recheckBudget -= tags.count
      for tag in tags {
        if let denial = denial(of: tag, &node) {
          end(tag, denial, &node)
        } else if let watch = table[tag], watch.stage != .idle,
          let outage = outage(ending: watch, &node)
        {
          end(tag, outage, &node)
        }
      }
    }
  }

  /// The error for a watch whose permission was revoked, or may have been without this node's
  /// knowledge.
  private mutating func denial(of tag: UInt64, _ node: inout ReplicaState) -> ClientError? {
    guard let watch = table[tag] else { return nil }
    if node.isIsolated, !watch.waitsForLeader { return .isolated }
    let permissions = node.store.authHash
    guard watch.authorizedBy != permissions else { return nil }
    table.update(tag) { $0.authorizedBy = permissions }
    return node.store.rejection(of: .watch(watch.query), by: watch.caller).map { ClientError($0) }
  }

  // MARK: Deadlines

  /// Sends progress notifications and ends timed-out watches.
  mutating func handleDeadlines(_ node: inout ReplicaState) {
    let now = node.now
    table.leaderlessDeadline =
      node.core.leader == nil
      ? table.leaderlessDeadline ?? now + node.settings.leaderTimeout * 2 : nil
    let isUnservable = node.mustEndWatches
    if table.shouldReportOutage(at: now) || isUnservable && !wasUnservable {
      endUnservableWatches(&node)
    }
    wasUnservable = isUnservable
    for tag in table.expired(at: now, limit: node.settings.limits.workPerStep) {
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
      if isCaughtUp(watch, &node) {
        table.advanceToNotifiedRevision(tag)
        let delivered = max(watch.position.revision, table.notifiedRevision)
        send(.progress(min(delivered, node.store.revision)), to: tag, &node)
      }
      table.reschedule(tag, for: watch.query.nextProgress(after: now))
    }
  }

  /// Whether the watch has been sent every event up to `notifiedRevision`.
  private func isCaughtUp(_ watch: Watch, _ node: inout ReplicaState) -> Bool {
    watch.stage == .waiting && watch.hasStarted && watch.position.key == nil && !node.isReplayingLog
  }

  /// Ends a long poll that has timed out. The client resumes from the revision in the response, so
  /// that revision must not be past any change that the client has not received.
  private mutating func expire(_ watch: Watch, _ tag: UInt64, _ node: inout ReplicaState) {
    var known = watch.position.revision
    if isCaughtUp(watch, &node) { known = max(known, table.notifiedRevision) }
    let revision = node.isReplayingLog ? known : min(node.store.revision, known)
    let header = ReplyHeader(
      node: node.settings.id, term: node.core.term, index: node.store.appliedIndex,
      revision: revision)
    let reply = ClientReply(header: header, body: .progress(revision))
    node.effects.notifications.append(WatchNotification(tag: tag, body: .reply(reply)))
    table.remove(tag)
  }

  /// Ends watches when this node stops or loses contact with the cluster, so that clients switch
  /// nodes. If a client is not currently waiting for a notification, its watch ends when it
  /// requests the next one.
  mutating func endUnservableWatches(_ node: inout ReplicaState) {
    guard count > 0, outage(&node) != nil else { return }
    // No step follows the one that stops the node. It may have to finish one scan and run another.
    if node.isStopping { recheckBudget = 2 * count }
    requestRecheck(&node)
  }

  private func outage(ending watch: Watch, _ node: inout ReplicaState) -> ClientError? {
    !watch.waitsForLeader || node.mustEndWatches ? outage(&node) : nil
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
  /// Whether both queries produce the same events from the same position.
  fileprivate func hasEvents(of other: WatchQuery) -> Bool {
    var other = other
    (other.from, other.progress) = (from, progress)
    return self == other
  }

  fileprivate func nextProgress(after now: Instant) -> Instant {
    progress.map { now + .milliseconds(UInt64($0)) } ?? .distantFuture
  }
}
