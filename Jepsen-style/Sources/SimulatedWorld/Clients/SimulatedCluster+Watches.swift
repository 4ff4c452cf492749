internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftTypes
internal import Replica

// Checks that watchers receive every revision exactly once, complete and in order, and that
// progress notifications are accurate.
extension SimulatedCluster {
  /// Schedules the watcher to disconnect and resume on a random node.
  func scheduleReconnect(_ index: Int, in span: TimeSpan) {
    schedule(.watcherReconnects(index, connection: watchers[index].connection), in: span)
  }

  func connect(_ index: Int, _ connection: UInt64) {
    guard watchers[index].connection == connection else { return }
    if let old = watchers[index].nodeIndex {
      schedule(.hangUp(old, connection: watchers[index].tag), in: .zero)
    }
    watchers[index].connection += 1
    watchers[index].nodeIndex = nil
    let members = isSafetyPhase ? nil : membership?.members
    let node = nodes.filter { node in members.map { $0[node.id] != nil } ?? true }.pick(
      &clientRandom)
    guard node.isUp, node.pausedUntil == nil else {
      return scheduleReconnect(index, in: .milliseconds(50))
    }
    if watchers[index].deliveredRevision != nil { reach(.watchResumed) }
    watchers[index].nodeIndex = node.nodeIndex
    watchers[index].hasStarted = false
    watchers[index].partialEvents = []
    watchers[index].requestedRevision = watchers[index].deliveredRevision.map { $0 + 1 }
    var query = watchers[index].query
    query.from = watchers[index].requestedRevision.map { Revision($0) }
    let tag = watchers[index].tag
    note("w\(index)", "follows \(node.id) from \(query.from?.number ?? 0) on")
    if let services = node.process?.services,
      let context = services.open(tag, as: trustedCaller, timeout: clientTimeout)
    {
      let options = WatchSubscription.Options(waitsForLeader: index % 2 == 1)
      services.watches[tag] = WatchSubscription(.watch(query), options, in: context)
    }
    pullEvent(tag, at: node)
    scheduleReconnect(index, in: clientRandom.span(from: .zero, to: .seconds(4)))
  }

  func pullEvent(_ tag: UInt64, at node: SimulatedNode) {
    node.process?.services.watches[tag]?.next { [unowned self, nodeIndex = node.nodeIndex] event in
      // A constant delay keeps the responses in order.
      schedule(.watcherReceives(tag: tag, from: nodeIndex, event), in: .microseconds(300))
    }
  }

  func handleWatchUpdate(_ tag: UInt64, from nodeIndex: Int, _ body: WatchUpdate)
    throws(SimulationViolation)
  {
    let index = SimulatedWatcher.index(tag)
    guard watchers[index].tag == tag else { return }
    switch body {
    case .end(let error):
      note("w\(index)", "is sent away: \(error?.code.rawValue ?? "no reason")")
      if error?.code == .compacted { try restartAfterCompaction(index) }
      scheduleReconnect(index, in: error?.code == .noQuorum ? .milliseconds(50) : clientDelay())
    case .reply(let reply):
      try checkWatchResponse(index, reply)
      // Once fault injection has ended, slow watchers read at full speed so that they catch up
      // before the final check.
      let pause = isSafetyPhase ? watchers[index].pause : .zero
      schedule(.watcherPulls(nodeIndex, tag: tag), in: clientDelay() + pause)
    }
  }

  // The watcher's next revision was compacted, so it restarts from the current revision.
  private func restartAfterCompaction(_ index: Int) throws(SimulationViolation) {
    let compacted = oracle.responseChecker.store.compacted
    guard let next = watchers[index].deliveredRevision.map({ $0 + 1 }), next <= compacted else {
      throw SimulationViolation(
        "watch: w\(index) hears of a compaction; \(compacted) is the newest")
    }
    watchers[index].deliveredRevision = nil
  }

  private func checkWatchResponse(_ index: Int, _ reply: ClientReply) throws(SimulationViolation) {
    switch reply.body {
    case .watching(let revision):
      if let requested = watchers[index].requestedRevision, revision.number + 1 != requested {
        throw SimulationViolation(
          "watch: w\(index) asked from \(requested) on and gets what follows \(revision)")
      }
      watchers[index].hasStarted = true
      watchers[index].deliveredRevision = revision.number
      watchers[index].quietUntil = revision.number
    case .changes(let revisions):
      guard watchers[index].hasStarted else {
        throw SimulationViolation(
          "watch: w\(index) hears of changes before it hears where they begin")
      }
      for revision in revisions { try checkWatchResponse(index, revision) }
    case .progress(let revision):
      guard watchers[index].partialEvents.isEmpty else {
        throw SimulationViolation("watch: w\(index) hears of progress in the middle of a revision")
      }
      try advanceWatcher(index, upTo: revision.number)
    case .written, .range, .transferred, .snapshotTaken, .status, .membership, .levelRaised, .found,
      .services,
      .failed:
      throw SimulationViolation("watch: w\(index) hears \(reply.body)")
    }
  }

  private func checkWatchResponse(_ index: Int, _ revision: RevisionEvents)
    throws(SimulationViolation)
  {
    let number = revision.revision.number
    guard number > watchers[index].deliveredRevision ?? 0 else {
      throw SimulationViolation("watch: w\(index) hears of \(number) again")
    }
    try advanceWatcher(index, upTo: number - 1)
    watchers[index].partialEvents += revision.events
    guard !revision.isPart else { return }
    var expected = oracle.responseChecker.store.events(of: number, for: watchers[index].query)
    let isCompacted = number <= oracle.responseChecker.store.compacted
    if isCompacted, watchers[index].partialEvents != expected {
      exempt(.previousValuesCompacted)
      // Compare the events without the keys' previous values, because compaction may already have
      // removed those values.
      expected = expected.map { KeyEvent($0.kind) }
      watchers[index].partialEvents = watchers[index].partialEvents.map { KeyEvent($0.kind) }
    }
    guard watchers[index].partialEvents == expected else {
      throw SimulationViolation(
        "watch: w\(index) is told \(watchers[index].partialEvents) of \(number), right is "
          + "\(expected)"
      )
    }
    watchers[index].partialEvents = []
    watchers[index].deliveredRevision = number
    reach(.revisionWatched)
  }

  /// Advances the watcher to `revision`, checking that it missed no matching event.
  private func advanceWatcher(_ index: Int, upTo revision: UInt64) throws(SimulationViolation) {
    guard let delivered = watchers[index].deliveredRevision, revision > delivered else { return }
    guard revision <= oracle.responseChecker.store.revision else {
      throw SimulationViolation("watch: w\(index) hears of \(revision), which does not exist")
    }
    if let missed = firstMissed(index, upTo: revision) {
      throw SimulationViolation(
        "watch: w\(index) was not told of \(missed), and is told of \(revision)")
    }
    watchers[index].deliveredRevision = revision
  }

  private func firstMissed(_ index: Int, upTo revision: UInt64) -> UInt64? {
    guard let delivered = watchers[index].deliveredRevision else { return nil }
    watchers[index].quietUntil = max(watchers[index].quietUntil, delivered)
    guard watchers[index].quietUntil < revision else { return nil }
    let (store, query) = (oracle.responseChecker.store, watchers[index].query)
    let missed = store.firstChange(in: watchers[index].quietUntil + 1..<revision + 1) {
      !store.events(of: $0, for: query).isEmpty
    }
    watchers[index].quietUntil = missed.map { $0 - 1 } ?? revision
    return missed
  }

  /// Reconnects every watcher that is not connected to a current member.
  func moveWatchersToMembers() {
    for watcher in watchers {
      let isMember = watcher.nodeIndex.map { membership?.members[nodes[$0].id] != nil } ?? false
      if !isMember { scheduleReconnect(watcher.index, in: clientDelay()) }
    }
  }

  /// Whether every watcher has received all matching events.
  var areWatchersCaughtUp: Bool {
    watchers.allSatisfy { watcher in
      watcher.hasStarted
        && firstMissed(watcher.index, upTo: oracle.responseChecker.store.revision) == nil
    }
  }
}
