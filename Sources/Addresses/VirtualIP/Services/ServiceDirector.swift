package import ClientProtocol
package import Determinism
internal import NetworkTypes
package import RaftTypes

/// The leader's part in the service addresses: it hears from every node that could hold one,
/// decides who should, and lets nobody have an address before the holder before is done with it.
package struct ServiceDirector: Hashable, Sendable {
  private struct Heard: Hashable, Sendable {
    var report: CandidateReport
    var at: Instant
    var healthySince = SortedMap<IPAddress, Instant>()
  }

  /// What was proposed last for an address, and until when its outcome is waited for.
  private struct Asked: Hashable, Sendable {
    let hold: UInt64?
    let isRecalled: Bool
    /// Who is to get it.
    let next: NodeID?
    var until: Instant
  }

  private var heard = SortedMap<UInt64, Heard>()
  private var subleases = Subleases()
  private var asked = SortedMap<IPAddress, Asked>()
  /// Since when an address that nobody has waits for nodes that do not know yet how they stand.
  private var free = SortedMap<IPAddress, Instant>()
  private var began = Instant(nanoseconds: 0)
  private var term = Term.zero
  /// Something was heard that may change who should have what.
  private var hasNews = true
  package private(set) var nextDeadline = Instant.distantFuture
  private let times: ServiceTimes

  package init(_ times: ServiceTimes) { self.times = times }

  /// This node leads that term; called in the step in which it was elected, and in every later one.
  package mutating func lead(_ term: Term, at now: Instant) {
    guard term > self.term else { return }
    self.term = term
    began = now
    subleases.begin(at: now)
    heard = SortedMap()
    asked = SortedMap()
    free = SortedMap()
    hasNews = true
  }

  /// It leads no more.
  package mutating func follow() { nextDeadline = .distantFuture }

  /// The guard of a node whose process is gone says that this hold is over.
  package mutating func released(_ number: UInt64, by node: NodeID) {
    subleases.release(number)
    lost(node)
  }

  /// That node may have died: it is no candidate until it is heard again.
  package mutating func lost(_ node: NodeID) {
    heard[node.number] = nil
    hasNews = true
  }

  /// Takes a node's report once a quorum has acknowledged a round that was sent after it came.
  /// - Returns: the holds that the node may keep.
  package mutating func take(
    _ report: CandidateReport, from node: NodeID, _ entries: [ServiceEntry], at now: Instant
  ) -> [UInt64] {
    for number in report.released { subleases.release(number) }
    var news = Heard(report: report, at: now)
    let before = heard[node.number]
    for (address, health) in report.health where health.state == .healthy {
      news.healthySince[address] = before?.healthySince[address] ?? now
    }
    heard[node.number] = news
    if before?.report != report { hasNews = true }
    var allowed: [UInt64] = []
    for entry in entries {
      guard let hold = entry.hold, hold.node == node, hold.life == report.life, !hold.isRecalled
      else { continue }
      if subleases.allow(hold, at: now) { allowed.append(hold.number) }
    }
    return allowed
  }

  /// Whether `decide` could come to another result than before, with the same table.
  package func isDue(at now: Instant) -> Bool { hasNews || now >= nextDeadline }

  /// Its proposals are in the log, and wait to be applied. Repeating them would only lengthen the
  /// backlog, until a slow cluster commits nothing else.
  package mutating func postponeRepeats(at now: Instant) {
    for (address, last) in asked where last.until <= now && now < last.until + times.patience {
      asked[address]?.until = now + times.patience
    }
  }

  /// What the log should say now.
  package mutating func decide(
    _ entries: [ServiceEntry], drained: [NodeID], leader: NodeID, at now: Instant
  ) -> [ServiceOperation] {
    nextDeadline = .distantFuture
    hasNews = false
    guard !entries.isEmpty else { return [] }
    let candidates = candidates(drained, leader: leader, at: now)
    var placement = Placement(
      entries, candidates, holders: holders(entries, at: now), at: now)
    let verdicts = placement.verdicts()
    // Whoever is silent is looked at again when that counts.
    for one in heard.values { wake(at: one.at + times.silence, after: now) }
    for last in asked.values { wake(at: last.until, after: now) }
    return entries.compactMap { entry in
      guard let verdict = verdicts[entry.service.address] else { return nil }
      return carryOut(verdict, entry, at: now)
    }
  }

  private mutating func carryOut(
    _ verdict: Placement.Verdict, _ entry: ServiceEntry, at now: Instant
  ) -> ServiceOperation? {
    let address = entry.service.address
    var next: ServiceOperation.Turn?
    switch verdict {
    case .stay:
      // One that is allowed no more begins anew where it is: its recall got lost, or an earlier
      // leader recalled it, and the reason is gone.
      guard let hold = entry.hold, hold.isRecalled || subleases.isClosed(hold.number),
        let report = heard[hold.node.number]?.report
      else { return nil }
      next = ServiceOperation.Turn(
        node: hold.node, life: report.life, linger: report.linger, reason: .policy)
    case .give(let node, let reason):
      guard let report = heard[node.number]?.report else { return nil }
      next = ServiceOperation.Turn(
        node: node, life: report.life, linger: report.linger, reason: reason)
    case .nobody: if entry.hold == nil { return nil }
    }
    // At first nobody has been heard of: whoever comes first should not get everything.
    guard now >= began + times.gathering else {
      wake(at: began + times.gathering, after: now)
      return nil
    }
    if let last = asked[address], last.hold == entry.hold?.number,
      last.isRecalled == entry.hold?.isRecalled ?? false, now < last.until
    {
      return nil
    }
    guard let hold = entry.hold else {
      guard isKnown(entry, at: now) else { return nil }
      return ask(.pass(address, over: nil, next: next), entry, at: now)
    }
    let end = subleases.end(of: hold, stopTimeout: entry.service.options.unit?.stopTimeout ?? .zero)
    if now >= end {
      subleases.close(hold.number)
      return ask(.pass(address, over: hold.number, next: next), entry, at: now)
    }
    wake(at: end, after: now)
    // One that is silent would not hear of it, and may be back before its time is over.
    guard isThere(hold, at: now) else { return nil }
    // One that hears of it late loses the address all the same, after its last sublease.
    subleases.close(hold.number)
    guard !hold.isRecalled else { return nil }
    return ask(.recall(address, hold.number), entry, at: now)
  }

  /// Whether all who could have a free address have said how they stand, or have had time to.
  private mutating func isKnown(_ entry: ServiceEntry, at now: Instant) -> Bool {
    let service = entry.service
    // Nodes say nothing while there is no address: one that a new address names may well be there.
    let isUnheard = service.nodes.contains { node in
      guard let last = heard[node.number] else { return true }
      return now >= last.at + times.silence
    }
    let isOpen = heard.contains { number, heard in
      now < heard.at + times.silence && heard.report.health[service.address] == nil
        && (service.nodes.isEmpty || service.nodes.contains(NodeID(number)))
    }
    let since = free[service.address] ?? now
    guard isOpen || (isUnheard && entry.past.isEmpty), now < since + times.silence else {
      free[service.address] = nil
      return true
    }
    free[service.address] = since
    wake(at: since + times.silence, after: now)
    return false
  }

  private mutating func ask(
    _ operation: ServiceOperation, _ entry: ServiceEntry, at now: Instant
  ) -> ServiceOperation {
    let until = now + times.patience
    let next: NodeID? = if case .pass(_, _, let turn) = operation { turn?.node } else { nil }
    asked[entry.service.address] = Asked(
      hold: entry.hold?.number, isRecalled: entry.hold?.isRecalled ?? false, next: next,
      until: until)
    wake(at: until, after: now)
    return operation
  }

  private mutating func wake(at time: Instant, after now: Instant) {
    if time > now { nextDeadline = min(nextDeadline, time) }
  }

  private func candidates(
    _ drained: [NodeID], leader: NodeID, at now: Instant
  ) -> [Candidate] {
    heard.compactMap { number, heard in
      guard now < heard.at + times.silence else { return nil }
      var candidate = Candidate(NodeID(number))
      candidate.isLeader = candidate.node == leader
      candidate.isDrained = drained.contains(candidate.node)
      candidate.health = heard.report.health
      candidate.healthySince = heard.healthySince
      return candidate
    }
  }

  /// The holders that are there, and those whom the log is about to name.
  private func holders(
    _ entries: [ServiceEntry], at now: Instant
  ) -> SortedMap<IPAddress, NodeID> {
    var holders = SortedMap<IPAddress, NodeID>()
    for entry in entries {
      if let last = asked[entry.service.address], let next = last.next,
        last.hold == entry.hold?.number, now < last.until
      {
        holders[entry.service.address] = next
      } else if let hold = entry.hold, isThere(hold, at: now) {
        holders[entry.service.address] = hold.node
      }
    }
    return holders
  }

  private func isThere(_ hold: ServiceHold, at now: Instant) -> Bool {
    guard let heard = heard[hold.node.number], heard.report.life == hold.life else { return false }
    return now < heard.at + times.silence && !subleases.isReleased(hold.number)
  }

  /// Why each address that does not serve is down, a sentence each.
  package func outages(_ entries: [ServiceEntry]) -> [String] {
    entries.filter { !$0.isLeaving }.compactMap { entry in
      let name = "\(entry.service.name) at \(entry.service.address)"
      guard let holder = entry.hold?.node else { return "\(name) has no holder" }
      guard let health = heard[holder.number]?.report.health[entry.service.address],
        health.state != .healthy
      else { return nil }
      return "\(name) is down on its holder, node \(holder.number) (\(health.remark.prefix(100)))"
    }
  }

  /// The addresses that could not fail over, although other nodes are meant to take them.
  package func withoutStandby(_ entries: [ServiceEntry]) -> [String] {
    entries.compactMap { entry in
      let service = entry.service
      guard let holder = entry.hold?.node, !entry.isLeaving else { return nil }
      let others = heard.compactMap { number, heard in
        let node = NodeID(number)
        let isStandby = node != holder && (service.nodes.isEmpty || service.nodes.contains(node))
        return isStandby ? heard.report.health[service.address]?.state : nil
      }
      // A check may fail on a standby by design, as that of a database's primary does.
      let isOut = others.allSatisfy { $0 == .unable || $0 == .failing && service.check == nil }
      return isOut && !others.isEmpty ? "\(service.name) at \(service.address) has no standby" : nil
    }
  }

  /// The table for people.
  /// - Parameter quorum: how many more voters may fail.
  package func overview(
    _ entries: [ServiceEntry], drained: [NodeID], leader: NodeID, quorum: UInt64, at now: Instant
  ) -> ServiceOverview {
    let present = candidates(drained, leader: leader, at: now)
    let placement = Placement(entries, present, holders: holders(entries, at: now), at: now)
    let nodes = heard.keys.map { NodeID($0) } + drained.filter { heard[$0.number] == nil }
    return ServiceOverview(
      lines: entries.map {
        .init(entry: $0, mayFail: min(quorum, placement.mayFail($0.service)))
      },
      candidates: nodes.sorted().map { node in
        .init(
          node: node, isDrained: drained.contains(node),
          heardMillisecondsAgo: heard[node.number].map { now.since($0.at).milliseconds },
          health: heard[node.number]?.report.health ?? SortedMap())
      })
  }
}
