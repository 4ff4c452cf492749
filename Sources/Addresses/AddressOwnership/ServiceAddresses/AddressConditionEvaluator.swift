internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// Derives the condition of service addresses. Status, the API and metrics all render its results,
/// and it selects standbys with the planner's own rules.
struct AddressConditionEvaluator {
  private let candidates: [PlacementCandidate]
  private let planner: AddressPlacementPlanner

  /// - Parameter nodes: the nodes, in which stale health has been replaced by unknown.
  init(_ entries: [ServiceAddressEntry], _ nodes: [ServiceAddressOverview.Candidate]) {
    candidates = nodes.map {
      var candidate = PlacementCandidate($0.node)
      (candidate.isDrained, candidate.health) = ($0.isDrained, $0.health)
      return candidate
    }
    var holders = SortedMap<IPAddress, NodeID>()
    for entry in entries { holders[entry.service.address] = entry.hold?.node }
    // The planner needs the time only for failback, which does not affect a condition.
    planner = AddressPlacementPlanner(
      entries, candidates, holders: holders, at: Instant(nanoseconds: 0))
  }

  /// - Parameters:
  ///   - hasEnded: whether the assignment in `entry` will never be renewed again.
  ///   - keepsQuorum: whether the cluster would keep its quorum without the holder.
  func condition(
    of entry: ServiceAddressEntry, hasEnded: Bool, keepsQuorum: Bool,
    waits: [UnitTakeoverTracker.Wait]
  ) -> ServiceAddressCondition {
    let service = entry.service
    guard !entry.isLeaving else { return ServiceAddressCondition(.down) }
    if let hold = entry.hold, let pin = hold.pin {
      return pinnedCondition(of: service, pin, on: hold.node, hasEnded: hasEnded)
    }
    guard let hold = entry.hold, !hold.isRevoked, !hasEnded else {
      let cause = waits.first?.reason ?? whyUnassigned(entry)
      return ServiceAddressCondition(.down, "has no holder: \(cause)")
    }
    let others = candidates.filter { $0.node != hold.node && service.allows($0.node) }
    let eligible = others.map(\.node).filter { planner.isEligible($0, for: service) }
    let obstacle =
      waits.first { $0.node != hold.node }?.reason
      ?? (keepsQuorum ? nil : "the cluster would have no quorum without node \(hold.node.number)")
    var condition = ServiceAddressCondition(.serving, standbys: obstacle == nil ? eligible : [])
    let health = candidates.first { $0.node == hold.node }?.health[service.address] ?? .unreported
    switch health.isUnreachable ? .failing : health.state {
    case .failing, .unable:
      condition.state = .down
      condition.problem = "is down on its holder, node \(hold.node.number) (\(health.remark))"
    case .unknown:
      condition.state = .unknown
      // Standbys do not probe a held group for conflicts, so they may fail to claim it too.
      if health.isReconfiguring { condition.standbys = [] }
      condition.problem =
        "is in an unknown state on its holder, node \(hold.node.number) (\(health.remark))"
    case .healthy:
      // With `follow`, the check passes on one node by design, as in "is this the primary?".
      let hasReplica =
        service.policy == .follow
        && others.contains {
          $0.health[service.address]?.state == .failing && planner.isAllowed($0, service)
        }
      if let cause = eligible.isEmpty && !hasReplica ? describe(others, service) : obstacle {
        condition.problem = "has no standby: \(cause)"
      }
    }
    return condition
  }

  private func pinnedCondition(
    of service: ServiceAddress, _ pin: AddressPin, on node: NodeID, hasEnded: Bool
  ) -> ServiceAddressCondition {
    let pinned = "is pinned to node \(node.number) and does not fail over"
    let remedy =
      "if that host is off, run kvctl address unpin \(service.address) --host-is-off \(node.number)"
    guard !pin.isRestored else {
      return ServiceAddressCondition(.unknown, "\(pinned); the pin is from a backup; \(remedy)")
    }
    let health = candidates.first { $0.node == node }?.health[service.address] ?? .unreported
    return switch health.isUnreachable ? .failing : health.state {
    case .healthy: ServiceAddressCondition(hasEnded ? .unknown : .serving, pinned)
    case .failing, .unable:
      ServiceAddressCondition(.down, "\(pinned), but is down there (\(health.remark))")
    case .unknown: ServiceAddressCondition(.unknown, "\(pinned) (\(health.remark)); \(remedy)")
    }
  }

  private func whyUnassigned(_ entry: ServiceAddressEntry) -> String {
    let allowed = candidates.filter { entry.service.allows($0.node) }
    guard !allowed.isEmpty else { return "no eligible node is running with addresses.networks" }
    guard allowed.contains(where: { planner.isEligible($0.node, for: entry.service) }) else {
      return describe(allowed, entry.service)
    }
    return entry.hold.map { "waiting for the lease of node \($0.node.number) to end" }
      ?? "it is being assigned"
  }

  /// Explains why none of the nodes is eligible. Only the first remark is quoted, since nodes
  /// usually fail for the same reason.
  private func describe(_ nodes: [PlacementCandidate], _ service: ServiceAddress) -> String {
    guard !nodes.isEmpty else { return "no other node may hold it" }
    return nodes.prefix(Limits.namedNodes).enumerated().map { index, candidate in
      guard planner.isAllowed(candidate, service) else {
        let cause = candidate.isDrained ? "drained" : "excluded by pool or apart"
        return "node \(candidate.node.number) is \(cause)"
      }
      let health = candidate.health[service.address] ?? .unreported
      let remark = index > 0 || health.remark.isEmpty ? "" : " (\(health.remark))"
      return "node \(candidate.node.number) is \(health.state.rawValue)\(remark)"
    }.joined(separator: ", ")
  }
}

extension ServiceHealth {
  static let unreported = ServiceHealth(.unknown, "no report to the current leader")
}
