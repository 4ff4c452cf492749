package import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

extension ServiceAddressOverview {
  /// The overview as a leader sends it to another node below feature level 5.
  package var belowLevel5: ServiceAddressOverview {
    ServiceAddressOverview(
      lines: lines.map { AddressStatus(entry: $0.entry, mayFail: $0.mayFail) },
      candidates: candidates.map { candidate in
        var health = SortedMap<IPAddress, ServiceHealth>()
        for (address, found) in candidate.health { health[address] = found.belowLevel5 }
        return candidate.replacingHealth(health)
      })
  }

  /// Derives the conditions that a leader cannot send below feature level 5.
  package func withConditions(_ times: ServiceAddressTiming) -> ServiceAddressOverview {
    guard lines.contains(where: { $0.condition == nil }) else { return self }
    let entries = lines.map(\.entry)
    let nodes = candidates.map {
      let isFresh = $0.heardMillisecondsAgo ?? .max < times.reportTimeout.milliseconds
      return $0.completed(for: entries, isFresh: isFresh)
    }
    let evaluator = AddressConditionEvaluator(entries, nodes)
    let lines = lines.map { line in
      var line = line
      var condition = evaluator.condition(
        of: line.entry, hasEnded: false, keepsQuorum: true,
        waits: nodes.compactMap { $0.apparentWait(for: line.entry) })
      // Only the leader knows the obstacle, which is usually the quorum.
      if line.mayFail == 0, !condition.standbys.isEmpty {
        condition.standbys = []
        if condition.state == .serving { condition.problem = "has no standby" }
      }
      line.condition = condition
      return line
    }
    return ServiceAddressOverview(lines: lines, candidates: nodes)
  }
}

extension ServiceAddressOverview.Candidate {
  /// Gives the node a health for every address, which is unknown where evidence is old or missing.
  func completed(for entries: [ServiceAddressEntry], isFresh: Bool) -> Self {
    var unknown = ServiceHealth.unreported
    if heardMillisecondsAgo != nil {
      unknown.remark = isFresh ? "no result yet" : "the node has stopped reporting to the leader"
    }
    let current = isFresh ? health : SortedMap()
    return replacingHealth(
      SortedMap(entries.map { ($0.service.address, current[$0.service.address] ?? unknown) }))
  }

  /// The wait for this node that its health implies. Only the leader knows of all waits.
  fileprivate func apparentWait(for entry: ServiceAddressEntry) -> UnitTakeoverTracker.Wait? {
    guard let unit = entry.service.options.unit, let health = health[entry.service.address] else {
      return nil
    }
    let isAwaited = entry.hold == nil && entry.past.isEmpty && entry.service.allows(node)
    guard health.reportsSurvivors || isAwaited && health.state == .unknown else { return nil }
    return .confirmation(from: node, of: unit.name, health.remark)
  }

  fileprivate func replacingHealth(_ health: SortedMap<IPAddress, ServiceHealth>) -> Self {
    Self(
      node: node, isDrained: isDrained, heardMillisecondsAgo: heardMillisecondsAgo, health: health)
  }
}
