internal import AddressDefinition
internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import RaftCore
internal import RaftTypes

/// Serves requests to pin, take or release an address on this node, which need no quorum.
struct ForcedPinCoordinator: Sendable {
  private struct Request: Sendable {
    let id: RequestID
    /// Nil until the request is authorized.
    var address: IPAddress?
    /// The fencing token of the pin, from feature level 7.
    var token: UInt64?
    var hasStarted = false
  }

  private var pending: [Request] = []
  private var preview: AddressTablePreview?
  /// Definitions from the unapplied log, which the host uses until the store has caught up.
  private(set) var definitions = SortedMap<IPAddress, ServiceAddress>()
  private var definitionsIndex = LogIndex.zero
  private(set) var nextDeadline = Instant.distantFuture
  /// The address table with the unapplied log replayed onto it. Set only if this node has restarted
  /// and finds no leader, because the store then cannot advance past its snapshot.
  private(set) var loggedEntries: [ServiceAddressEntry]?
  private var leaderlessSince: Instant?
  private var hasReplayedLog = false

  var hasDefinitions: Bool { !definitions.isEmpty }

  /// The entries of `table`, overridden by `definitions` from the unapplied log. Holder assignments
  /// always come from `table`, because an uncommitted assignment grants no right to an address.
  func entries(of table: ServiceAddressTable) -> [ServiceAddressEntry] {
    var entries = table.entries
    for (address, service) in definitions {
      var entry = entries[address] ?? ServiceAddressEntry(service)
      (entry.service, entry.isLeaving) = (service, false)
      entries[address] = entry
    }
    // Service addresses cannot share an IP address or a unit. If one still conflicts, an
    // unapplied log entry removes it.
    return entries.values.map { entry in
      var entry = entry
      if definitions.contains(where: { $1.conflicts(with: entry.service) }) {
        entry.isLeaving = true
      }
      return entry
    }
  }

  /// - Returns: Whether `entries` has changed.
  mutating func reconcile(
    _ requests: inout ClientRequestCoordinator, _ holder: inout ServiceAddressHolder,
    _ node: inout ReplicaState
  ) -> Bool {
    while let id = requests.forcedPinCalls.popLast() { pending.append(Request(id: id)) }
    let needsEntries = !hasReplayedLog && needsLoggedEntries(&node)
    guard !pending.isEmpty || hasDefinitions || needsEntries || preview != nil else { return false }
    let before = definitions
    if !node.isReplayingLog,
      node.store.appliedIndex >= min(definitionsIndex, node.core.log.last.index)
    {
      definitions = SortedMap()
    }
    let isReady =
      pending.allSatisfy { $0.address != nil } && !needsEntries || advancePreview(&node)
    if needsEntries, isReady { loggedEntries = preview?.services.entries.values }
    var remaining: [Request] = []
    for var request in pending {
      guard let call = requests.calls[request.id]?.call, case .services(let query) = call.request
      else { continue }
      do throws(ClientError) {
        if request.address == nil, isReady, let preview {
          request.address = try admit(call, query, preview, holder, &node)
          request.token = preview.services.nextToken(at: preview.index, time: node.wallClock)
        } else if let address = request.address,
          try advance(&request, address, query, &holder, &node)
        {
          requests.finish(request.id, .services(.forced(address)), &node)
          continue
        }
        remaining.append(request)
      } catch {
        requests.fail(request.id, error, &node)
      }
    }
    pending = remaining
    if isReady || pending.isEmpty && !needsEntries { preview = nil }
    let isIdle = pending.isEmpty && preview == nil
    nextDeadline = isIdle ? .distantFuture : node.now + Limits.forcedPinStep
    return definitions != before
  }

  /// Whether `loggedEntries` must be built. True only after two election timeouts without a leader,
  /// so that a normal startup does not read the log twice.
  private mutating func needsLoggedEntries(_ node: inout ReplicaState) -> Bool {
    hasReplayedLog = !node.isReplayingLog
    guard node.core.leader == nil, !hasReplayedLog else {
      (leaderlessSince, loggedEntries) = (nil, nil)
      return false
    }
    let since = leaderlessSince ?? node.now
    leaderlessSince = since
    return loggedEntries == nil
      && node.now >= since + node.settings.consensus.maxElectionTimeout * 2
  }

  /// Reads a bounded part of the unapplied log.
  /// - Returns: Whether the preview is complete. It ends early at a corrupt entry.
  private mutating func advancePreview(_ node: inout ReplicaState) -> Bool {
    var current = preview.take() ?? AddressTablePreview(node.store)
    if current.index < node.store.appliedIndex { current = AddressTablePreview(node.store) }
    defer { preview = current }
    let log = node.core.log
    guard node.core.leader == nil, log.base.index <= current.index, current.index < log.last.index
    else { return true }
    let start = current.index
    while current.index < min(log.unloadedThrough, start + Limits.previewSkips),
      case .onDisk? = log.slot(at: current.index.next)
    {
      current.skip()
    }
    guard current.index == start else { return false }
    let entries = log.entries(
      from: current.index.next, through: log.last.index, limit: Limits.previewBytes)
    for entry in entries { current.apply(entry) }
    return entries.isEmpty
  }

  private mutating func admit(
    _ call: ClientCall, _ query: ServiceAddressRequest, _ preview: AddressTablePreview,
    _ holder: ServiceAddressHolder, _ node: inout ReplicaState
  ) throws(ClientError) -> IPAddress {
    guard node.core.isStateValid else { throw .corruptState }
    if let rejection = preview.rejection(of: call.request, by: call.caller) {
      throw ClientError(rejection)
    }
    let all = preview.services.entries.values.map(\.service)
    switch query {
    case .take(let name, let isTaken):
      let service = all[try Self.index(of: name, in: all.map { ServiceAddressDefinition($0) })]
      if let reason = Self.obstacle(to: isTaken, service, holder, node.settings.id) {
        throw .badRequest(
          "node \(node.settings.id.number) cannot \(isTaken ? "take" : "release") "
            + "\(service.address): \(reason)")
      }
      return service.address
    case .forcePin(let name, let isPinned):
      return try admitPin(of: name, isPinned: isPinned, preview, holder.elections, &node)
    case .overview, .report: throw .badRequest("the request does not concern one host")
    }
  }

  private static func obstacle(
    to isTaken: Bool, _ service: ServiceAddress, _ holder: ServiceAddressHolder, _ node: NodeID
  ) -> String? {
    guard let view = holder.elections.views[service.address] else {
      let reason =
        service.options.isQuorumOptional
        ? "the node is drained or not among its nodes, or vipguard is down" : "it needs a quorum"
      return "\(reason); use `kvctl address move`, or without a quorum `kvctl address pin --force`"
    }
    guard view.holder != node else { return nil }
    guard isTaken else { return "it is not the holder; see `kvctl address ls`" }
    return holder.health(of: service.address).flatMap { $0.state == .failing ? $0.remark : nil }
  }

  private mutating func admitPin(
    of name: String, isPinned: Bool, _ preview: AddressTablePreview, _ elections: LocalElections,
    _ node: inout ReplicaState
  ) throws(ClientError) -> IPAddress {
    try requireNoLeader(&node)
    let id = node.settings.id
    guard preview.index >= node.core.log.last.index else {
      throw .badRequest("the log of node \(id.number) is corrupt; see `kvctl recover`")
    }
    let all = preview.services.entries.values.filter { !isPinned || !$0.isLeaving }.map(\.service)
    let service = all[try Self.index(of: name, in: all.map { ServiceAddressDefinition($0) })]
    guard elections.views[service.address] == nil else {
      throw .badRequest(
        "\(service.address) needs no quorum, so it has no pin; use `kvctl address "
          + "\(isPinned ? "take" : "release")`")
    }
    if isPinned {
      if let error = node.supersededError { throw error }
      guard !node.isRemoved else { throw .notMember }
      guard preview.level >= .oldestLive else {
        throw .badRequest(
          "the data is at feature \(preview.level), and only a quorum can raise it far enough for "
            + "a pin; restore the quorum, or see `kvctl recover`")
      }
      guard node.settings.servesAddresses, service.allows(id) else {
        throw .badRequest(
          "node \(id.number) may not hold \(service.address): it is not among the address's nodes, "
            + "or has no addresses.networks; use another node")
      }
    }
    if node.isReplayingLog || node.store.services.entries[service.address] == nil {
      (definitions[service.address], definitionsIndex) = (service, preview.index)
      // The host would reject an address that the applied state still has in another group.
      for other in all {
        let applied = node.store.services.entries[other.address]?.service
        if applied?.conflicts(with: service) == true { definitions[other.address] = other }
      }
    }
    return service.address
  }

  /// Finds `name` in `all`. The error lists the known addresses, as `kvctl address ls` may be down.
  private static func index(of name: String, in all: [ServiceAddressDefinition])
    throws(ClientError) -> Int
  {
    do { return try AddressSelector.index(of: name, in: all) } catch {
      guard error.code == .notFound else { throw error }
      let known = all.map { "\($0.address) (\($0.name ?? "unnamed"))" }.joined(separator: ", ")
      throw ClientError(
        .notFound, "no such service address; this node knows \(all.isEmpty ? "none" : known)",
        outcome: .notApplied, retryable: false)
    }
  }

  /// - Returns: Whether the host has done what was requested.
  private func advance(
    _ request: inout Request, _ address: IPAddress, _ query: ServiceAddressRequest,
    _ holder: inout ServiceAddressHolder, _ node: inout ReplicaState
  ) throws(ClientError) -> Bool {
    guard case .forcePin(_, let isPinned) = query else {
      let isTaken = if case .take(_, true) = query { true } else { false }
      let isDone = (holder.elections.views[address]?.holder == node.settings.id) == isTaken
      if !isDone, !exchange(&request.hasStarted, with: true) {
        node.effects.services.append(.init(address: address, action: .election(.take(isTaken))))
      }
      return isDone
    }
    let found = holder.pin(of: address)
    if isPinned ? found.record?.isComplete == true : found == .absent { return true }
    if request.hasStarted {
      guard isPinned, found == .absent else { return false }
      let cause = holder.pinFailure(of: address) ?? "the pin was released; see the node's log"
      throw .badRequest("node \(node.settings.id.number) cannot pin \(address): \(cause)")
    }
    try requireNoLeader(&node)
    if !isPinned {
      request.hasStarted = holder.discardPin(of: address, at: node.now)
    } else if let action = holder.forcePin(
      address, number: node.core.log.last.index.number, token: request.token)
    {
      node.effects.services.append(action)
      request.hasStarted = true
    }
    return false
  }

  private func requireNoLeader(_ node: inout ReplicaState) throws(ClientError) {
    guard let leader = node.core.leader else { return }
    throw .badRequest(
      "the cluster has a quorum, led by node \(leader.number); pin or unpin without --force")
  }
}
