internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import RaftCore
internal import RaftTypes
internal import VirtualIP

/// Service addresses. Their table is in the store; this is the node's part in holding some, and the
/// leader's in assigning them.
struct ServiceAddresses: Sendable {
  /// Nil: this node holds none.
  private var holder: ServiceHolder?
  private var director: ServiceDirector
  /// The hash of the table that both know.
  private var knownTable: UInt64?
  private var knownLeader: NodeID?
  /// The director's proposals are in the log up to this index, unless they were rejected.
  private var proposedThrough = LogIndex.zero
  /// Whether there is any address, or something is left of one.
  private var isInUse = false
  /// Whether this node is to lead nothing and hold nothing.
  private(set) var isDrained = false

  /// - Parameter life: a different one for each start.
  init(_ settings: ReplicaSettings, life: UInt64) {
    let times = ServiceTimes(
      electionMost: settings.consensus.electionMost, heartbeat: settings.consensus.heartbeat)
    director = ServiceDirector(times)
    if settings.servesAddresses { holder = ServiceHolder(node: settings.id, life: life, times) }
  }

  func nextDeadline(_ node: inout ReplicaState) -> Instant {
    let own = holder?.nextDeadline(hasLeader: node.core.leader != nil)
    return min(director.nextDeadline, own ?? .distantFuture)
  }

  /// - Returns: whether it may have requested or proposed something.
  mutating func tend(_ requests: inout Requests, _ node: inout ReplicaState) -> Bool {
    guard node.store.level > .first else { return false }
    let hasChanged = knownTable != node.store.servicesHash
    if hasChanged { followTable(&node) }
    guard isInUse else { return false }
    node.effects.services += holder?.tend(at: node.now) ?? []
    reportHealth(&requests, &node)
    assign(hasChanged, &node)
    return true
  }

  private mutating func followTable(_ node: inout ReplicaState) {
    let table = node.store.services
    knownTable = table.stateHash
    isDrained = table.drained.contains(node.settings.id)
    holder?.follow(table.entries.values, at: node.now)
    isInUse = !table.entries.isEmpty || holder?.isIdle == false
    node.effects.serviceTable = table.entries.values.filter { !$0.isLeaving }
  }

  var held: [IPAddress] { holder?.held ?? [] }

  /// Only the leader knows.
  func outages(_ node: ReplicaState) -> [String] {
    node.isEstablishedLeader ? director.outages(node.store.services.entries.values) : []
  }

  /// For the leader's status, which has room for only a few.
  func remarks(_ node: ReplicaState) -> [String] {
    guard node.isEstablishedLeader else { return [] }
    let all = outages(node) + director.withoutStandby(node.store.services.entries.values)
    let rest = all.count > 3 ? ["\(all.count - 3) more problems with service addresses"] : []
    return (all.prefix(3).map { "that \($0)" } + rest).map { "reports \($0): see kvctl address ls" }
  }

  // MARK: Holding

  mutating func happened(_ event: ServiceEvent, to address: IPAddress, at now: Instant) {
    holder?.happened(event, to: address, at: now)
  }

  mutating func setSlack(_ slack: TimeSpan) { holder?.slack = slack }

  /// Sends this node's health to the leader, whose response renews its subleases.
  private mutating func reportHealth(_ requests: inout Requests, _ node: inout ReplicaState) {
    guard let leader = node.core.leader else { return }
    if leader != knownLeader {
      // The election has used up much of the sublease; waiting for the old leader could use the
      // rest.
      knownLeader = leader
      if requests.cancelOwnCalls(newLeader: leader) { holder?.answered(nil, at: node.now) }
      holder?.askSoon(at: node.now)
    }
    guard let report = holder?.ask(at: node.now) else { return }
    let call = ClientCall(
      .services(.report(report)),
      timeoutMilliseconds: UInt32(clamping: node.settings.consensus.electionMost.milliseconds),
      caller: node.store.asksWhoCalls ? .cluster : nil)
    requests.begin(call, .own, &node)
  }

  mutating func receive(_ response: ClientReply.Body, at now: Instant) {
    if case .services(.allowed(let numbers)) = response {
      holder?.answered(numbers, at: now)
    } else {
      holder?.answered(nil, at: now)
    }
  }

  // MARK: Assigning

  mutating func wasReleased(_ hold: UInt64, by peer: NodeID) { director.released(hold, by: peer) }

  mutating func lost(_ peer: NodeID) { director.lost(peer) }

  private mutating func assign(_ tableHasChanged: Bool, _ node: inout ReplicaState) {
    guard node.core.isLeader, !node.isStopping else { return director.follow() }
    director.lead(node.core.term, at: node.now)
    guard node.isEstablishedLeader, tableHasChanged || director.isDue(at: node.now) else { return }
    if node.store.appliedIndex < min(proposedThrough, node.core.log.last.index) {
      director.postponeRepeats(at: node.now)
    }
    let table = node.store.services
    let operations = director.decide(
      table.entries.values, drained: table.drained, leader: node.settings.id, at: node.now)
    guard !operations.isEmpty else { return }
    for operation in operations { node.propose(.service(operation)) }
    proposedThrough = LogIndex(node.core.log.last.index.number + UInt64(node.queue.proposals.count))
  }

  /// The leader's response, once a quorum has confirmed that it leads.
  mutating func respond(
    to question: ServiceQuestion, of origin: Call.Origin, _ node: inout ReplicaState
  ) -> ClientReply.Body {
    guard node.isEstablishedLeader else { return .failed(.notLeader(node.leaderHint)) }
    director.lead(node.core.term, at: node.now)
    let table = node.store.services
    switch (question, origin) {
    case (.overview, _):
      let overview = director.overview(
        table.entries.values, drained: table.drained, leader: node.settings.id,
        quorum: UInt64(node.core.spareVoters), at: node.now)
      return .services(.overview(overview))
    case (.report, .local): return .services(.allowed([]))
    case (.report(let report), _):
      let sender = if case .peer(let peer, _) = origin { peer } else { node.settings.id }
      return .services(
        .allowed(director.take(report, from: sender, table.entries.values, at: node.now)))
    }
  }
}
