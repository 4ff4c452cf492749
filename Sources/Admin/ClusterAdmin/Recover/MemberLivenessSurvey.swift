package import AdminSupport
internal import Determinism
internal import KeyValueClient
package import RaftTypes

/// The results of probing which members are still running, checked before a recovery or restore
/// replaces their cluster.
package struct MemberLivenessSurvey: Sendable {
  /// The result of one member's liveness probe.
  struct Probe: Sendable, CustomStringConvertible {
    let member: MemberEndpoints
    let liveness: LivenessProbeResult

    var description: String { "node \(member.id.number) at \(member.clientAddress) \(liveness)" }
  }

  /// The probes, in ascending order of member ID.
  let probes: [Probe]

  /// The identity and state reported by the members that answered the probe's status request.
  var nodes: [NodeInfoResponse] {
    probes.compactMap { if case .node(let node) = $0.liveness { node } else { nil } }
  }

  /// The probes that could not determine whether a node is running at the member's address.
  var inconclusive: [Probe] { running { _ in false } }

  /// Returns the probes of members that may still be running: either a node responded with a
  /// cluster ID that satisfies `matches`, or the probe was inconclusive.
  func running(in matches: (ClusterID) -> Bool) -> [Probe] {
    probes.filter { probe in
      switch probe.liveness {
      case .node(let node): node.cluster.map(matches) ?? false
      case .alive, .unknown: true
      case .absent: false
      }
    }
  }

  /// Throws unless all members are known to have stopped, and reports each probe result as a
  /// warning.
  /// - Parameters:
  ///   - matches: Whether a node with the given cluster ID counts as a member.
  ///   - advice: Text for the error if a member is running. If nil, a running member only causes a
  ///     warning.
  /// - Returns: Whether a member may be running.
  @discardableResult
  package func requireStopped(
    in matches: (ClusterID) -> Bool, advice: String?, monitor: any ProgressMonitor
  ) throws(CommandFailure) -> Bool {
    let running = running(in: matches)
    if let advice, !running.isEmpty {
      throw CommandFailure("\(running.message); \(advice); nothing was changed")
    }
    for probe in probes { monitor.warn("\(probe)") }
    guard !running.isEmpty else { return false }
    monitor.warn(
      "the original cluster may still be running; stop it, or keep its clients away from the new "
        + "one, because both would accept writes")
    return true
  }
}

extension MemberLivenessSurvey {
  /// Probes all members at once, with this process's certificates and credentials.
  package init(probing members: [MemberEndpoints], dialer: Dialer) async {
    let probes = await withTaskGroup(of: Probe.self) { group in
      for member in Set(members) {
        group.addTask {
          Probe(member: member, liveness: await Self.liveness(of: member, dialer: dialer))
        }
      }
      return await group.reduce(into: [Probe]()) { $0.append($1) }
    }
    self.init(
      probes: probes.sorted {
        ($0.member.id, $0.member.clientAddress) < ($1.member.id, $1.member.clientAddress)
      })
  }

  package init(probing membership: Membership, dialer: Dialer) async {
    await self.init(probing: membership.members.values.map(\.place), dialer: dialer)
  }

  private static func liveness(of member: MemberEndpoints, dialer: Dialer) async
    -> LivenessProbeResult
  {
    guard let endpoint = Endpoint(member.clientAddress) else {
      return .unknown("its address is not host:port")
    }
    let client = dialer.client(endpoint, within: Limits.probeTimeout)
    let (target, peer) = (client.configuration.endpoints[0], Endpoint(member.peerAddress))
    let retryTime = ContinuousClock.now + .seconds(1)
    let first = await client.probe(target, peer: peer)
    // Retry once if the node is alive but unidentified: a starting node accepts connections before
    // it can report its cluster ID.
    guard case .alive = first, .now < retryTime else { return first }
    try? await Task.sleep(until: retryTime)
    guard case .node(let node) = await client.probe(target, peer: peer) else { return first }
    return .node(node)
  }
}

extension [MemberLivenessSurvey.Probe] {
  var message: String { map(\.description).joined(separator: "; ") }
}
