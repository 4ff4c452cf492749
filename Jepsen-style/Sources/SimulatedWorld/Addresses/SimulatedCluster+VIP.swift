internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes
internal import Replica
internal import SimulatedHosts

// The cluster's virtual IP (VIP), on a host's interface or as a loopback socket.
extension SimulatedCluster {
  /// - Returns: whether a release has begun, for which the node's other effects must wait.
  func perform(_ action: VIPHostAction, by node: SimulatedNode) -> Bool {
    note("\(node.id)", "address \(action)")
    if let host = node.host { return host.perform(action) }
    switch action {
    case .claim(let term, _) where loopbackHolder ?? node.nodeIndex == node.nodeIndex:
      loopbackHolder = node.nodeIndex
      reach(.vipClaimed)
      enqueue(.address(.claimed(term)), to: node)
    case .claim(let term, _): enqueue(.address(.refused(term, .busy)), to: node)
    case .release:
      releaseLoopbackVIP(at: node)
      resetVIPConnections(at: node.nodeIndex)
    case .drain:
      drain(node.process?.services.vipListener, of: node) { [unowned self, unowned node] in
        enqueue(.addressDrained, to: node)
      }
    case .resume: node.process?.services.vipListener.resume()
    case .renew, .probe, .announce, .tickle, .checkPath: break
    }
    return false
  }

  func releaseLoopbackVIP(at node: SimulatedNode) {
    if loopbackHolder == node.nodeIndex, !fencesStayOpen { loopbackHolder = nil }
  }

  /// The indexes of the nodes that accept the VIP's traffic.
  var vipHolders: [Int] { fleet?.holders(of: HostFleet.vip) ?? loopbackHolder.map { [$0] } ?? [] }

  /// Whether every boot clock drifts by at most 1 %, as leases assume (`TimeSpan.stretched`). More
  /// drift may cause two VIP holders, but never two leaders in a term.
  var isClockDriftBounded: Bool { nodes.allSatisfy { abs($0.clock.drift) <= 10_000 } }

  func isWitness(_ node: SimulatedNode) -> Bool { node.nodeIndex == parameters.witness }

  /// Whether only the leader serves the VIP, and every host could. A witness never holds the VIP,
  /// so if it leads, this is true only if no other voter is running.
  var isAddressSettled: Bool {
    if fencesStayOpen { return true }
    guard let leader else { return false }
    if isWitness(leader) {
      return !nodes.contains { $0 !== leader && $0.isUp && membership?.isVoter($0.id) == true }
    }
    return isVIPServed && nodes.allSatisfy { $0.process?.replica.addressProblem == nil }
  }

  var isVIPServed: Bool {
    guard let leader else { return false }
    return vipHolders == [leader.nodeIndex] && fleet?.isReachable(HostFleet.vip) != false
      && leader.process?.view.holdsAddress == true
      && leader.process?.services.vipListener.isAccepting == true
  }
}
