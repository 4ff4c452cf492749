internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import VirtualIP

// Service addresses: the table is in the store, who may hold what is the leader's word.
extension Replica {
  /// The ticket of the leader's own proposals; call tickets start at 2^32.
  private static var serviceTicket: Ticket { 2 }

  mutating func tendServices() {
    guard store.level > .first else { return }
    let isNew = services.followed != store.servicesHash
    if isNew { followTable() }
    guard services.isInUse else { return }
    effects.services += services.holder?.tend(at: now) ?? []
    turnToNewLeader()
    reportHealth()
    direct(isNew)
    // What was asked and proposed just now need not wait for the next turn.
    while hasInputs { stepCore() }
  }

  /// A new leader is asked at once. The election has used up much of the sublease, and waiting for
  /// the answer of a silent one could use up the rest.
  private mutating func turnToNewLeader() {
    guard let leader = core.leader, leader != services.leader else { return }
    services.leader = leader
    for ticket in calls.tickets {
      guard let call = calls[ticket], case .own = call.origin,
        case .forwarded(let asked) = call.stage, asked != leader
      else { continue }
      fail(
        ticket,
        ClientError(.notLeader, "another node leads now", outcome: .notApplied, retryable: true))
    }
    services.holder?.askSoon(at: now)
  }

  /// Asks the leader, and tells it how this node stands.
  private mutating func reportHealth() {
    guard core.leader != nil, let report = services.holder?.ask(at: now) else { return }
    let call = ClientCall(
      .services(.report(report)),
      timeoutMilliseconds: UInt32(clamping: settings.consensus.electionMost.milliseconds),
      caller: store.asksWhoCalls ? .cluster : nil)
    begin(call, .own)
  }

  /// The answer to this node's own question.
  mutating func servicesAnswered(_ body: ClientReply.Body) {
    if case .services(.allowed(let numbers)) = body {
      services.holder?.answered(numbers, at: now)
    } else {
      services.holder?.answered(nil, at: now)
    }
  }

  private mutating func followTable() {
    let table = store.services
    services.followed = table.stateHash
    services.isDrained = table.drained.contains(settings.id)
    services.holder?.follow(table.entries.values, at: now)
    services.isInUse = !table.entries.isEmpty || services.holder?.isIdle == false
    effects.serviceTable = table.entries.values.filter { !$0.isLeaving }.map(\.service)
  }

  /// - Parameter isNew: the table has changed.
  private mutating func direct(_ isNew: Bool) {
    guard case .leader(let leadership) = core.role, stopping == nil else {
      return services.director.follow()
    }
    services.director.lead(core.term, at: now)
    guard store.appliedIndex >= leadership.termStart, isNew || services.director.isDue(at: now)
    else { return }
    let table = store.services
    let operations = services.director.decide(
      table.entries.values, drained: table.drained, leader: settings.id, at: now)
    for operation in operations {
      let command = ownCommand(.service(operation))
      proposals.append(Proposal(ticket: Self.serviceTicket, payload: .command(command)))
    }
  }

  /// The leader's answer, once a quorum has confirmed that it leads.
  mutating func answer(_ question: ServiceQuestion, of origin: Call.Origin) -> ClientReply.Body {
    guard case .leader(let leadership) = core.role, store.appliedIndex >= leadership.termStart
    else {
      return .failed(
        ClientError(
          .notLeader, "this node does not lead any more: ask the leader", outcome: .notApplied,
          retryable: true, leader: leaderHint))
    }
    services.director.lead(core.term, at: now)
    let table = store.services
    switch question {
    case .overview:
      return .services(
        .overview(
          services.director.overview(
            table.entries.values, drained: table.drained, leader: settings.id,
            quorum: UInt64(core.spareVoters),
            at: now)))
    case .report(let report):
      let node: NodeID
      switch origin {
      case .peer(let peer, _): node = peer
      case .own: node = settings.id
      case .local: return .services(.allowed([]))
      }
      return .services(
        .allowed(services.director.take(report, from: node, table.entries.values, at: now)))
    }
  }
}
