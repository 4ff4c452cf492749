internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Faults
internal import RaftTypes
internal import Replica

// Clients that watch, and what they were told: every change once, in order, whole, and never a word
// about progress that is not true.
extension World {
  /// The connection breaks, or the client leaves; it goes on at another node.
  func move(_ index: Int, in span: TimeSpan) {
    schedule(.watcherMoves(index, connection: watchers[index].connection), in: span)
  }

  func connect(_ index: Int, _ connection: UInt64) {
    guard watchers[index].connection == connection else { return }
    if let old = watchers[index].place {
      schedule(.hangUp(old, connection: watchers[index].tag), in: .zero)
    }
    watchers[index].connection += 1
    watchers[index].place = nil
    let members = isSafetyPhase ? nil : membership?.members
    let node = nodes.filter { node in members.map { $0[node.id] != nil } ?? true }.pick(&clientDice)
    guard node.isUp, node.pausedUntil == nil else { return move(index, in: .milliseconds(50)) }
    if watchers[index].told != nil { tally.watchesResumed += 1 }
    watchers[index].place = node.place
    watchers[index].hasBegun = false
    watchers[index].part = []
    watchers[index].asked = watchers[index].told.map { $0 + 1 }
    var query = watchers[index].query
    query.from = watchers[index].asked.map { Revision($0) }
    let tag = watchers[index].tag
    note("w\(index)", "follows \(node.id) from \(query.from?.number ?? 0) on")
    if let services = node.process?.services,
      let context = services.open(tag, as: trusted, timeout: swarm.clientTimeout)
    {
      let options = WatchSubscription.Options(waitsForLeader: index % 2 == 1)
      services.watches[tag] = WatchSubscription(.watch(query), options, in: context)
    }
    pullEvent(tag, at: node)
    move(index, in: clientDice.span(from: .zero, to: .seconds(4)))
  }

  func pullEvent(_ tag: UInt64, at node: SimulatedNode) {
    node.process?.services.watches[tag]?.next { [unowned self, place = node.place] news in
      // In order, as on any connection.
      schedule(.watcherHears(tag: tag, from: place, news), in: .microseconds(300))
    }
  }

  func watcherHears(_ tag: UInt64, from place: Int, _ body: News) throws(Violation) {
    let index = Watcher.index(tag)
    guard watchers[index].tag == tag else { return }
    switch body {
    case .end(let error):
      note("w\(index)", "is sent away: \(error?.code.rawValue ?? "no reason")")
      if error?.code == .compacted { try beginsAnew(index) }
      move(index, in: error?.code == .noQuorum ? .milliseconds(50) : clientDelay())
    case .reply(let reply):
      try take(index, reply)
      // Those that are slow need seconds for what they missed, however fast the node is.
      let pause = isSafetyPhase ? watchers[index].pause : .zero
      schedule(.watcherAsks(place, tag: tag), in: clientDelay() + pause)
    }
  }

  // What it missed is forgotten: it reads the keys anew, and follows from there.
  private func beginsAnew(_ index: Int) throws(Violation) {
    let compacted = oracle.book.store.compacted
    guard let next = watchers[index].told.map({ $0 + 1 }), next <= compacted else {
      throw Violation("watch: w\(index) hears of a compaction; \(compacted) is the newest")
    }
    watchers[index].told = nil
  }

  private func take(_ index: Int, _ reply: ClientReply) throws(Violation) {
    switch reply.body {
    case .watching(let revision):
      if let asked = watchers[index].asked, revision.number + 1 != asked {
        throw Violation("watch: w\(index) asked from \(asked) on and gets what follows \(revision)")
      }
      watchers[index].hasBegun = true
      watchers[index].told = revision.number
      watchers[index].quietUntil = revision.number
    case .changes(let revisions):
      guard watchers[index].hasBegun else {
        throw Violation("watch: w\(index) hears of changes before it hears where they begin")
      }
      for revision in revisions { try take(index, revision) }
    case .progress(let revision):
      guard watchers[index].part.isEmpty else {
        throw Violation("watch: w\(index) hears of progress in the middle of a revision")
      }
      try knows(index, upTo: revision.number)
    case .written, .range, .transferred, .snapshotTaken, .status, .membership, .levelRaised, .found,
      .services,
      .failed:
      throw Violation("watch: w\(index) hears \(reply.body)")
    }
  }

  private func take(_ index: Int, _ revision: RevisionEvents) throws(Violation) {
    let number = revision.revision.number
    guard number > watchers[index].told ?? 0 else {
      throw Violation("watch: w\(index) hears of \(number) again")
    }
    try knows(index, upTo: number - 1)
    watchers[index].part += revision.events
    guard !revision.isPart else { return }
    var right = oracle.book.store.events(of: number, for: watchers[index].query)
    if number <= oracle.book.store.compacted {
      // What was there before a compacted revision may be forgotten.
      right = right.map { KeyEvent($0.kind) }
      watchers[index].part = watchers[index].part.map { KeyEvent($0.kind) }
    }
    guard watchers[index].part == right else {
      throw Violation(
        "watch: w\(index) is told \(watchers[index].part) of \(number), right is \(right)")
    }
    watchers[index].part = []
    watchers[index].told = number
    tally.revisionsWatched += 1
  }

  /// Nothing that concerns it has happened since it was told something, up to there.
  private func knows(_ index: Int, upTo revision: UInt64) throws(Violation) {
    guard let told = watchers[index].told, revision > told else { return }
    guard revision <= oracle.book.store.revision else {
      throw Violation("watch: w\(index) hears of \(revision), which does not exist")
    }
    if let missed = firstMissed(index, upTo: revision) {
      throw Violation("watch: w\(index) was not told of \(missed), and is told of \(revision)")
    }
    watchers[index].told = revision
  }

  private func firstMissed(_ index: Int, upTo revision: UInt64) -> UInt64? {
    guard let told = watchers[index].told else { return nil }
    watchers[index].quietUntil = max(watchers[index].quietUntil, told)
    while watchers[index].quietUntil < revision {
      let next = watchers[index].quietUntil + 1
      let events = oracle.book.store.events(of: next, for: watchers[index].query)
      guard events.isEmpty else { return next }
      watchers[index].quietUntil = next
    }
    return nil
  }

  /// Whoever follows a node that the cluster has dismissed, or none, looks for a member.
  func watchMembers() {
    for watcher in watchers {
      let isMember = watcher.place.map { membership?.members[nodes[$0].id] != nil } ?? false
      if !isMember { move(watcher.index, in: clientDelay()) }
    }
  }

  /// Whether everybody who watches has heard everything.
  var areWatchersInStep: Bool {
    watchers.allSatisfy { watcher in
      watcher.hasBegun && firstMissed(watcher.index, upTo: oracle.book.store.revision) == nil
    }
  }
}
