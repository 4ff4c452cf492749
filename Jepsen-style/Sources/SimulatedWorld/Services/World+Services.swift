internal import ClientProtocol
internal import Determinism
internal import Faults
internal import KeyValueStore
internal import NetworkTypes
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import VirtualIP

// What hosts make of the service addresses, and the property that no two of them answer for one at
// once, whoever leads, dies, freezes or is cut off.
extension World {
  /// A host hears which addresses there are, and looks how its services do.
  func follow(_ services: [ServiceAddress], by node: SimulatedNode) {
    guards[node.place].definitions = SortedMap()
    for service in services {
      guards[node.place].definitions[service.address] = service
      tellHealth(of: service.address, at: node)
    }
  }

  func tellHealth(of address: IPAddress, at node: SimulatedNode) {
    let isIll = guards[node.place].ill.contains(address)
    let hook = address == hookedService?.address ? guards[node.place].hook.schedule.health() : nil
    let health = isIll ? ServiceHealth(.failing) : hook ?? ServiceHealth(.healthy)
    hostSays(node, address, .health(health))
  }

  private func hostSays(
    _ node: SimulatedNode, _ address: IPAddress, _ event: ServiceEvent,
    after delay: TimeSpan = .zero
  ) {
    schedule(
      .serviceHappens(node.place, life: node.life, address, event), in: delay + .microseconds(100))
  }

  /// Like `HostedAddress`, a host reports a lost guard only for the hold that it had then, and
  /// never for a unit that it has started since.
  func report(_ event: ServiceEvent, of address: IPAddress, to node: SimulatedNode) {
    if event == .guardGone, address == managedService?.address, !guards[node.place].isUnitStopping {
      return
    }
    offer(.service(address, event), to: node)
  }

  /// Now and then a guard is frozen between its look at the clock and the act.
  func perform(_ deed: ServiceDeed, by node: SimulatedNode) {
    note("\(node.id)", "\(deed.address): \(deed.action)")
    var isFrozen = false
    if case .claim = deed.action { isFrozen = network.dice.chance(1, in: 16) }
    let most: TimeSpan = isFrozen ? .milliseconds(500) : .milliseconds(3)
    let start = max(now, guards[node.place].busyUntil)
    let done = start + network.dice.span(from: .microseconds(100), to: most)
    guards[node.place].busyUntil = done
    agenda.add(
      .serviceDeed(node.place, guard: guards[node.place].life, deed), at: agenda.rounded(done))
  }

  func carryOut(_ deed: ServiceDeed, by node: SimulatedNode) throws(Violation) {
    let address = deed.address
    var own = guards[node.place].holds[address] ?? HostHold()
    defer { guards[node.place].holds[address] = own }
    switch deed.action {
    case .claim(let hold, let until):
      own.ask(for: hold)
      guard node.clock.local(now) < until else {
        try check(own.ended(), of: address, at: node)
        return hostSays(node, address, .refused(hold))
      }
      let group = guards[node.place].definitions[address]?.addresses ?? [address]
      guards[node.place].claimed[address] = group
      for member in group {
        serviceSegment.open(member, node.place, hold, until: end(of: until, on: node))
        try checkServiceHolders(of: member)
      }
      note("\(node.id)", "answers for \(group) as \(hold)")
      try startUnit(of: address, hold, until: until, on: node)
      try check(own.claimed(hold), of: address, at: node)
      runClaimHook(of: address, hold, on: node)
      hostSays(node, address, .claimed(hold))
    case .renew(let hold, let until):
      guard node.clock.local(now) < until else { return }
      for member in guards[node.place].claimed[address] ?? [] {
        serviceSegment.renew(member, node.place, hold, until: end(of: until, on: node))
        try checkServiceHolders(of: member)
      }
      try renewUnit(of: address, hold, until: until, on: node)
    case .release(let hold):
      for member in guards[node.place].claimed[address] ?? [] {
        serviceSegment.shut(member, node.place)
      }
      try check(own.ended(), of: address, at: node)
      runReleaseHook(of: address, on: node)
      hostSays(node, address, .released(hold), after: stopUnit(of: address, on: node))
    }
  }

  /// Hooks alternate on each host, and begin with that of a claim.
  private func check(
    _ hook: HookSchedule.Verb?, of address: IPAddress, at node: SimulatedNode
  ) throws(Violation) {
    guard let hook else { return }
    guard guards[node.place].hooked.contains(address) == (hook == .release) else {
      throw Violation("\(node.id) runs the hook \(hook) of \(address) out of turn")
    }
    guards[node.place].hooked.removeAll { $0 == address }
    if hook == .claim { guards[node.place].hooked.append(address) }
  }

  private func checkServiceHolders(of address: IPAddress) throws(Violation) {
    let holders = serviceSegment.holders(of: address, at: now)
    guard holders.count > 1, clocksKeepTheirBound else { return }
    throw Violation("two holders of \(address): \(holders.map { nodes[$0].id })")
  }

  // MARK: Ends

  /// A node's process is gone. Its guard lets go for it and tells the peers, unless that is gone
  /// too; then the kernel ends what is left in its time.
  func servicesOrphaned(at node: SimulatedNode, by death: Death) {
    guards[node.place].life += 1
    guards[node.place].hook.restart()
    unitOrphaned(at: node, by: death)
    let isGuardLost = death == .process && network.dice.chance(1, in: 4)
    guard !isGuardLost else { return }
    // The guard cannot vouch for a unit, so it leaves no last will for that hold.
    let withUnit = managedService.flatMap { guards[node.place].holds[$0.address]?.number }
    var holds: [UInt64] = []
    for hold in serviceSegment.holds(of: node.place, at: now)
    where hold != withUnit && !holds.contains(hold) {
      holds.append(hold)
    }
    serviceSegment.shutAll(node.place)
    guard death == .process else { return }
    for peer in nodes where peer !== node && network.dice.chance(9, in: 10) {
      for hold in holds {
        schedule(
          .holdReleased(from: node.place, to: peer.place, life: peer.life, hold),
          in: network.delay())
      }
    }
  }

  /// A guard begins with removing what an earlier one left.
  func serviceHostStarts(_ node: SimulatedNode) {
    serviceSegment.shutAll(node.place)
    if node.terms?.tier == .lifetime { offer(.serviceSlack(.milliseconds(3300)), to: node) }
  }

  /// The guard ends while its node goes on; the next one is there at once, and leaves to the kernel
  /// what it finds.
  private func loseGuard(of node: SimulatedNode) {
    guard node.isUp else { return }
    note("!!", "\(node.id) loses the guard of its services")
    tally.faults.add(.guardLoss)
    serviceSegment.orphanAll(node.place)
    guards[node.place].life += 1
    for address in services.map(\.address) {
      runReleaseHook(of: address, on: node)
      hostSays(node, address, .guardGone, after: stopUnit(of: address, on: node))
    }
  }

  // MARK: Operators

  /// The addresses of this world.
  var services: [ServiceAddress] {
    let kinds: [(String, ServiceAddress.Policy)] = [
      ("web", .spread), ("web", .spread), ("db", .pool), ("db", .pool), ("primary", .follow),
      ("front", .leader),
    ]
    return kinds.prefix(swarm.services).enumerated().compactMap { number, kind in
      IPAddress(bytes: [10, 77, 0, 101 + UInt8(number)]).map {
        var service = ServiceAddress($0, name: kind.0, policy: kind.1)
        if swarm.hasServiceOptions { Self.addOptions(to: &service, number) }
        return service
      }
    }
  }

  private static func addOptions(to service: inout ServiceAddress, _ number: Int) {
    if number == 0 {
      service.options.group = [111, 112].compactMap { IPAddress(bytes: [10, 77, 0, $0]) }
      service.options.unit = ManagedUnit("web.service", stopSeconds: 1)
    } else if number == 1 {
      service.hook = "hook"
      service.options.hookFailureCounts = true
    }
  }

  var managedService: ServiceAddress? { swarm.hasServiceOptions ? services.first : nil }
  var hookedService: ServiceAddress? { swarm.hasServiceOptions ? services[1] : nil }

  /// Somebody defines what is missing; later services fail and recover, and addresses are moved.
  func operate() {
    schedule(.operator, in: clientDice.span(from: .milliseconds(50), to: .seconds(1)))
    guard let leader, let table = leader.process?.replica.state.store.services else { return }
    let missing = services.filter { table.entries[$0.address] == nil }
    guard missing.isEmpty, isSafetyPhase else {
      for service in missing { change(.define(service)) }
      if !isSafetyPhase { for node in table.drained { change(.drain(node, false)) } }
      return
    }
    let (node, address) = (nodes.pick(&clientDice), services.pick(&clientDice).address)
    switch clientDice.below(swarm.hasServiceOptions ? 12 : 8) {
    case 0...3: turnHealth(of: address, at: node)
    case 4...5: change(.move(address, to: node.id))
    case 6: change(.drain(node.id, !table.drained.contains(node.id)))
    case 7: loseGuard(of: node)
    case 8...9: guards[node.place].hook.isBroken.toggle()
    case _: splitGroup()
    }
  }

  /// Tries to give an address of the group a hold of its own, which the table must reject.
  private func splitGroup() {
    guard var service = managedService, let member = service.options.group.popLast() else { return }
    if clientDice.chance(1, in: 2) { change(.define(service)) }
    change(.define(ServiceAddress(member, name: "split", policy: .spread)))
  }

  private func change(_ operation: ServiceOperation) {
    guard let leader else { return }
    note("!!", "operator: \(operation)")
    _ = ask(leader, .write(Command(.service(operation)).encoded()[...]))
  }

  private func turnHealth(of address: IPAddress, at node: SimulatedNode) {
    if let place = guards[node.place].ill.firstIndex(of: address) {
      guards[node.place].ill.remove(at: place)
    } else {
      guards[node.place].ill.append(address)
    }
    if node.isUp { tellHealth(of: address, at: node) }
  }

  // MARK: In the end

  /// Every service is well on every host, and the leader hears of it.
  func healServices() throws(Violation) {
    guard swarm.services > 0 else { return }
    repairHooks()
    for node in nodes {
      guards[node.place].ill = []
      for service in services where node.isUp { tellHealth(of: service.address, at: node) }
    }
    try run(until: now + settings.electionMost * 2)
  }

  /// A holder loses its guard and fails its check, so the leader recalls an address whose release
  /// the holder cannot confirm. Then the check passes again and leadership moves: the next leader
  /// finds a recall without a reason, and must still end it. Random faults almost never do all
  /// this in the few hundred milliseconds that a sublease lasts.
  /// - Returns: whether it has disturbed the addresses.
  func interruptMove() throws(Violation) -> Bool {
    guard swarm.services > 0, clientDice.chance(1, in: 2), let leader else { return false }
    let address = services.pick(&clientDice).address
    let hold = { leader.process?.replica.state.store.services.entries[address]?.hold }
    guard let holder = hold().map({ node($0.node) }), holder.isUp else { return false }
    loseGuard(of: holder)
    turnHealth(of: address, at: holder)
    try run(until: now + settings.electionLeast) { hold()?.isRecalled == true }
    turnHealth(of: address, at: holder)
    if hold()?.isRecalled == true, ask(leader, .transferLeadership(to: nil)) {
      tally.movesInterrupted += 1
    }
    // A host reports the loss of its guard only when its unit has stopped.
    let stopTimeout = managedService?.options.unit?.stopTimeout ?? .zero
    try run(until: now + settings.electionMost * 2 + stopTimeout)
    return true
  }

  /// Whether every address answers at the one node that the log says, as far as there are enough
  /// nodes.
  var areServicesSettled: Bool {
    guard swarm.services > 0 else { return true }
    guard let table = leader?.process?.replica.state.store.services, table.drained.isEmpty else {
      return false
    }
    // The leader may have decided a move that is not applied yet.
    guard leader?.process?.replica.state.core.log.last.index == leader?.process?.view.applied else {
      return false
    }
    let servers = nodes.count { canServe($0.id) }
    guard areHooksSettled else { return false }
    return services.allSatisfy { service in
      guard let entry = table.entries[service.address] else { return false }
      // Nobody is left to take it over from its last holder, or to end that hold.
      guard servers > 0 else { return true }
      guard let hold = entry.hold else { return service.policy == .pool && servers < 2 }
      let holders = serviceSegment.holders(of: service.address, at: now).map { nodes[$0].id }
      let isTogether = service.addresses.allSatisfy {
        serviceSegment.holders(of: $0, at: now).map { nodes[$0].id } == holders
      }
      // What an operator asked for happens once the node can take it.
      let isAwaited = entry.wish.map { canServe($0) && !isPooled(service, at: $0, table) } ?? false
      guard !isAwaited, !serviceSegment.isOrphan(service.address, at: now) else { return false }
      let isThere =
        service.policy != .leader || hold.node == leader?.id || leader.map(isWitness) == true
      // A node that was dismissed keeps what it holds until its time is up.
      let held = node(hold.node).process?.replica.heldServiceAddresses ?? []
      return isThere && !hold.isRecalled && canServe(hold.node) && holders == [hold.node]
        && isTogether && held.contains(service.address)
    }
  }

  func canServe(_ id: NodeID) -> Bool {
    node(id).isUp && !isWitness(node(id)) && membership?.members[id] != nil
  }

  /// Whether a node has another address of the same pool, and so cannot take this one.
  private func isPooled(
    _ service: ServiceAddress, at node: NodeID, _ table: ServiceTable
  ) -> Bool {
    service.policy == .pool
      && table.entries.values.contains {
        $0.service.name == service.name && $0.service.address != service.address
          && $0.hold?.node == node
      }
  }

  func noteServices() {
    guard let table = leader?.process?.replica.state.store.services else { return }
    for entry in table.entries.values {
      let address = entry.service.address
      let holders = serviceSegment.holders(of: address, at: now).map { nodes[$0].id }
      let hold = entry.hold.map { "\($0.number) of \($0.node), recalled: \($0.isRecalled)" }
      note("!!", "\(address): \(hold ?? "free"), wish \(entry.wish?.number ?? 0), at \(holders)")
    }
    note("!!", "drained: \(table.drained)")
  }

  /// Every other check fails on this host.
  private func flapChecks(at node: SimulatedNode) throws(Violation) {
    var verdict = HealthVerdict(HealthCheck(.program("check")))
    _ = verdict.note(nil)
    for number in 0..<12 {
      if verdict.note(number % 2 == 0 ? "it flaps" : nil) {
        for service in services { hostSays(node, service.address, .health(verdict.health)) }
      }
      try run(until: now + .nanoseconds(settings.electionMost.nanoseconds / 4))
    }
  }

  /// Nothing happens any more but that a check flaps, so nothing moves.
  func checkServicesStay() throws(Violation) {
    guard swarm.services > 0, let leader, let term = leader.process?.view.term else { return }
    let before = leader.process?.replica.state.store.services.entries.values.map(\.hold?.number)
    try flapChecks(at: leader)
    guard self.leader === leader, leader.process?.view.term == term else { return }
    let after = leader.process?.replica.state.store.services.entries.values.map(\.hold?.number)
    guard before == after else {
      throw Violation("service addresses move although nothing happens")
    }
  }
}
