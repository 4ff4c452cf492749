internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

// Clients that follow changes. Any node tells them, from what it has applied.
extension Replica {
  /// Begins a watch; nothing is said before the client asks for the first answer.
  mutating func subscribe(_ call: ClientCall, _ tag: UInt64) {
    let (query, purpose, told): (WatchQuery, Watch.Purpose, Revision?)
    switch call.request {
    case .watch(let watch):
      (query, purpose) = (watch, .events)
      told = watch.from.map { Revision(max($0.number, 1) - 1) }
    case .awaitChange(let read, let after):
      (query, purpose, told) = (WatchQuery(range: read.range), .value(read), after)
    case .write, .read, .transferLeadership, .takeSnapshot, .clusterStatus, .changeMembership,
      .membership, .raiseLevel, .examine, .services:
      return end(
        tag,
        ClientError(
          .badRequest, "this request has one answer, and cannot be followed", outcome: .notApplied,
          retryable: false))
    }
    if let refusal = store.refusal(of: call.request, by: call.caller) {
      return end(tag, ClientError(refusal))
    }
    guard !rights.isCutOff || call.waitsForLeader else { return end(tag, Self.cutOff) }
    guard watches.count < settings.limits.watches else {
      return end(
        tag,
        ClientError(
          .overloaded, "this node has \(watches.count) watches already: ask another",
          outcome: .notApplied, retryable: true))
    }
    let (isEndless, most) = (call.timeoutMilliseconds == .max, settings.limits.timeoutMilliseconds)
    let patience = TimeSpan.milliseconds(UInt64(min(call.timeoutMilliseconds, most)))
    let end = isEndless && purpose == .events ? .distantFuture : now + patience
    let progress = query.progress.map { now + .milliseconds(UInt64($0)) }
    watches.add(
      Watch(
        query: query, purpose: purpose, minIndex: call.minIndex ?? .zero,
        caller: call.caller, waitsForLeader: call.waitsForLeader,
        position: WatchPosition(told ?? store.revision),
        alarm: min(progress ?? .distantFuture, end), end: end), tag)
  }

  /// The client has taken the last answer and wants the next.
  mutating func wantsNews(_ tag: UInt64) {
    guard let watch = watches[tag], watch.stage == .idle else { return }
    if let silence, isStopping || !watch.waitsForLeader { return end(tag, silence) }
    guard watch.end > now || watch.purpose != .events else { return end(tag, nil) }
    // A node that is cut off cannot know whether the watch is still permitted.
    guard watch.minIndex <= store.appliedIndex, !rights.isCutOff else { return watches.isLate(tag) }
    watches.update(tag) { $0.stage = .waiting }
    serve(tag)
  }

  /// The client waits for an answer, so it comes at once when nothing else is to be told, and
  /// behind what is.
  mutating func wantsProgress(_ tag: UInt64) {
    watches.update(tag) { $0.isOwedProgress = true }
    if watches.seen == store.revision, watches[tag]?.stage == .waiting { watches.skip(tag) }
    serve(tag)
  }

  mutating func unsubscribe(_ tag: UInt64) { watches.remove(tag) }

  /// Tells a watch that waits what there is for it, if there is anything.
  private mutating func serve(_ tag: UInt64) {
    guard let watch = watches[tag], watch.stage == .waiting, core.stateIsSound else { return }
    guard watch.hasBegun else { return begin(watch, tag) }
    guard watch.position.revision < store.revision || watch.position.key != nil else {
      // One that begins in the future was told nothing yet.
      if watch.isOwedProgress, watch.position.revision == store.revision {
        tell(tag, .progress(store.revision))
      }
      return
    }
    // A long past is looked through elsewhere: others wait for this loop.
    guard store.revision.number - watch.position.revision.number <= Self.revisionsAtOnce else {
      watches.update(tag) { $0.stage = .searching }
      effects.scans.append(
        Scan(
          work: .changes(tag, after: watch.position, watch.query), view: store.view(),
          stamp: stamp, deadline: .distantFuture))
      return
    }
    found(
      tag,
      Result { () throws(StoreRefusal) in
        try store.changes(after: watch.position, watch.query)
      })
  }

  private mutating func begin(_ watch: Watch, _ tag: UInt64) {
    watches.update(tag) { $0.hasBegun = true }
    let told = watch.position.revision
    switch watch.purpose {
    case .events:
      guard told.next >= store.oldestChange else {
        return end(tag, ClientError(.compacted(oldest: store.oldestChange)))
      }
      tell(tag, .watching(from: told))
    case .value(let query):
      guard told < store.revision else { return }
      // The key itself tells when it was put last, however long ago: only of one that is gone the
      // history must say when it went, and where that is forgotten, that it is gone will do.
      let newest = store.revision
      // Of several keys, any may be gone.
      let put =
        query.range.end == .single ? (try? store.read(query))?.items.first?.modRevision : nil
      // Who has seen nothing yet waits for the key to come, whether or not it was there once.
      if put.map({ $0 <= told }) ?? (told == Revision(0)) {
        watches.update(tag) { $0.position = WatchPosition(newest) }
      } else if put == nil, told.next >= store.oldestChange {
        serve(tag)
      } else {
        tellValue(query, tag)
      }
    }
  }

  private mutating func tellValue(_ query: RangeQuery, _ tag: UInt64) {
    do throws(StoreRefusal) {
      tell(tag, .range(try store.read(query)))
    } catch {
      end(tag, ClientError(error))
    }
  }

  /// Revisions that are looked through at once: some 0.1 ms.
  private static let revisionsAtOnce: UInt64 = 1000

  /// What happened since a watch was last told.
  mutating func found(_ tag: UInt64, _ result: Result<ChangePage, StoreRefusal>) {
    guard let watch = watches[tag], watch.stage != .idle else { return }
    switch result {
    case .failure(let refusal): end(tag, ClientError(refusal))
    case .success(let page):
      watches.update(tag) {
        $0.position = page.end
        $0.stage = .waiting
      }
      guard !page.revisions.isEmpty else {
        // The state may have moved on while another thread looked.
        if let silence, !watch.waitsForLeader { return end(tag, silence) }
        if page.end.revision < store.revision || watch.isOwedProgress { serve(tag) }
        return
      }
      switch watch.purpose {
      case .events: tell(tag, .changes(page.revisions))
      case .value(let query): tellValue(query, tag)
      }
    }
  }

  private mutating func tell(_ tag: UInt64, _ body: ClientReply.Body) {
    let now = now
    watches.update(tag) { watch in
      watch.stage = .idle
      if case .progress = body { watch.isOwedProgress = false }
      if let progress = watch.query.progress {
        watch.alarm = min(now + .milliseconds(UInt64(progress)), watch.end)
      }
    }
    effects.news.append(
      WatchNews(tag: tag, body: .reply(ClientReply(stamp: stamp, body: body))))
  }

  mutating func end(_ tag: UInt64, _ error: ClientError?) {
    watches.remove(tag)
    effects.news.append(WatchNews(tag: tag, body: .end(error)))
  }

  /// Wakes those who wait for what was applied.
  mutating func wakeWatches() {
    defer { watches.seen = store.revision }
    for tag in watches.takeLate(store.appliedIndex) {
      watches.update(tag) { $0.stage = .waiting }
      serve(tag)
    }
    guard watches.isAnyWaiting, store.revision > watches.seen else { return }
    guard let keys = store.changedKeys(after: watches.seen, most: Self.keysAtOnce) else {
      return wake(watches.waiting)
    }
    // Who was told of one key does not wait for the next any more.
    for key in keys { wake(watches.tags(waitingFor: key)) }
  }

  private mutating func wake(_ tags: [UInt64]) {
    for tag in tags {
      watches.skip(tag)
      serve(tag)
    }
  }

  /// With more keys in one turn every watch looks for itself.
  private static let keysAtOnce = 1000

  /// Another state has taken the place of this node's: what lies between is found in its history.
  mutating func restartWatches() { watches.seen = Revision(0) }

  /// Who waited for so long in vain hears how far everything was told.
  mutating func passWatches() {
    watches.silentFrom =
      core.leader == nil ? watches.silentFrom ?? now + settings.leaderPatience * 2 : nil
    if isStopping || watches.isSilenceDue(at: now), watches.count > 0 { endWatches() }
    for tag in watches.ringing(at: now) {
      guard let watch = watches[tag] else { continue }
      if watch.purpose == .events, watch.end <= now {
        // Who is busy hears of the end behind what it was told.
        if watch.stage != .idle { end(tag, nil) }
        continue
      }
      guard watch.purpose == .events else {
        tell(tag, .progress(store.revision))
        watches.remove(tag)
        continue
      }
      // Only who waits was told everything: whoever is behind hears of its events instead.
      if watch.stage == .waiting, watch.hasBegun, watches.seen == store.revision {
        watches.skip(tag)
        tell(tag, .progress(store.revision))
      }
      watches.wind(
        tag,
        for: watch.query.progress.map { now + .milliseconds(UInt64($0)) } ?? .distantFuture)
    }
  }

  /// A node that stops, or that hears nothing of the cluster, sends its clients elsewhere. They go
  /// on where they were. Those that are busy hear of it when they ask for more.
  mutating func endWatches() {
    guard let silence else { return }
    for tag in watches.listening where isStopping || watches[tag]?.waitsForLeader == false {
      end(tag, silence)
    }
  }

  /// Why nobody is told anything here; nil: all is well.
  private var silence: ClientError? {
    if isStopping {
      return ClientError(
        .stopping, "this node is stopping: go on at another, behind the last revision",
        outcome: .notApplied, retryable: true,
        leader: core.isLeader ? nil : leaderHint)
    }
    guard let from = watches.silentFrom, from <= now else { return nil }
    return ClientError(
      .noQuorum,
      "this node has lost sight of the cluster, and hears of no changes: go on at another, "
        + "behind the last revision", outcome: .notApplied, retryable: true)
  }
}
