internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import KeyValueStore
internal import NetworkTypes
internal import RaftTypes
internal import Replica

// Checks that, with correct clocks, no revision or fencing token is issued twice across eras.
extension SimulatedCluster {
  /// Checks the term and the address tokens that a node's iteration has issued.
  func checkIssuedNumbers(
    _ replica: inout Replica, _ old: ObservedNodeState, _ view: ObservedNodeState
  ) throws(SimulationViolation) {
    guard era.hasDisasters else { return }
    if view.isLeader, !old.isLeader || view.term != old.term { try checkTerm(view.term) }
    guard view.applied > old.applied else { return }
    era.numbers.highest.time = max(era.numbers.highest.time, replica.state.store.appliedTime)
    for (address, entry) in replica.state.store.services.entries {
      if let assignment = entry.hold { try checkToken(of: assignment, address) }
    }
  }

  /// Checks the revision after which new writes continue.
  func checkFirstRevision(_ revision: UInt64) throws(SimulationViolation) {
    guard revision <= era.numbers.highest.revision else { return }
    throw SimulationViolation(
      "issued twice: revisions continue after \(revision), and an earlier era has reached "
        + "\(era.numbers.highest.revision)")
  }

  private func checkTerm(_ term: Term) throws(SimulationViolation) {
    era.numbers.highest.term = max(era.numbers.highest.term, term)
    guard term <= era.numbers.floor.term else { return }
    if era.numbers.isAfterRollback { return exempt(.termRepeatedAfterRollback) }
    throw SimulationViolation(
      "issued twice: a node leads \(term), and an earlier era has reached \(era.numbers.floor.term)"
    )
  }

  private func checkToken(of assignment: AddressAssignment, _ address: IPAddress)
    throws(SimulationViolation)
  {
    let token = assignment.token ?? assignment.number
    guard !era.numbers.knownTokens.contains(where: { $0 == (address, token) }) else { return }
    era.numbers.knownTokens.append((address, token))
    era.numbers.highest.tokens[address] = max(token, era.numbers.highest.tokens[address] ?? 0)
    guard assignment.number > era.numbers.inheritedEnd.number,
      let floor = era.numbers.floor.tokens[address]
    else { return }
    if token > floor { return reach(.tokenIssuedAfterDisaster) }
    if initialLevel < .timeBasedFencingTokens { return exempt(.tokenIsLogIndex) }
    if statistics.faults[.wallJump] > 0 { return exempt(.tokenUnderWrongClock) }
    throw SimulationViolation(
      "issued twice: \(address) gets the token \(token), and an earlier era has reached \(floor)")
  }
}
