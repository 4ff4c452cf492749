internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Connects `PathMonitor` to the address table, the host and the peers.
struct PathController: Sendable {
  private var monitor: PathMonitor
  private var lastAddressTableHash: UInt64?
  private var lastVIPSubject: PathMonitor.Subject?
  private var wasVIPHeld = false

  init(_ settings: ReplicaSettings) { monitor = PathMonitor(node: settings.id) }

  var nextDeadline: Instant { monitor.nextDeadline }
  var verdicts: SortedMap<IPAddress, PathVerdict> { monitor.verdicts }

  /// Returns whether `verdicts` have changed.
  mutating func reconcile(
    _ vip: VIPController, _ services: ServiceAddressController, _ node: inout ReplicaState
  ) -> Bool {
    guard node.isLive else { return false }
    let subject =
      vip.isOnInterface
      ? PathMonitor.Subject(holder: node.core.leader, assignment: node.core.term.number) : nil
    if subject != lastVIPSubject || node.store.servicesHash != lastAddressTableHash {
      (lastVIPSubject, lastAddressTableHash) = (subject, node.store.servicesHash)
      var subjects = SortedMap<IPAddress, PathMonitor.Subject>()
      subjects[PathReport.vip] = subject
      for (address, entry) in node.store.services.entries
      where node.settings.servesAddresses && entry.service.options.isProbed {
        subjects[address] = PathMonitor.Subject(entry)
      }
      monitor.update(subjects, at: node.now)
      for address in services.held { hostChanged(address, services, at: node.now) }
      wasVIPHeld = !vip.isHeld
    }
    if vip.isHeld != wasVIPHeld {
      wasVIPHeld = vip.isHeld
      monitor.setServing(PathReport.vip, vip.isHeld, at: node.now)
    }
    guard node.now >= monitor.nextDeadline else { return false }
    if let address = monitor.takeDueProbe(at: node.now) {
      if address == PathReport.vip {
        node.effects.address.append(.checkPath)
      } else {
        node.effects.services.append(ServiceAddressAction(address: address, action: .probe))
      }
    }
    return monitor.judge(at: node.now)
  }

  mutating func hostChanged(
    _ address: IPAddress, _ services: ServiceAddressController, at now: Instant
  ) {
    monitor.setServing(address, services.isLocallyHealthy(address), at: now)
  }

  mutating func probed(_ result: PathReport, _ node: inout ReplicaState) {
    guard let report = monitor.complete(result, at: node.now) else { return }
    for peer in node.otherMembers { node.send(.path(report), to: peer) }
  }

  mutating func receive(_ report: PathReport, from peer: NodeID, at now: Instant) {
    monitor.receive(report, from: peer, at: now)
  }

  /// Names the first address that this node holds without a working path to it.
  var condition: NodeCondition? {
    let unverified = monitor.verdicts.compactMap { address, verdict in
      if case .unverified(let reason) = verdict { (address, reason) } else { nil }
    }
    return unverified.first.map { address, reason in
      let name = address == PathReport.vip ? "the VIP" : "\(address)"
      let more = unverified.count > 1 ? " and \(unverified.count - 1) more" : ""
      return NodeCondition(.pathUnverified, "holds \(name)\(more) unverified: \(reason)")
    }
  }
}
