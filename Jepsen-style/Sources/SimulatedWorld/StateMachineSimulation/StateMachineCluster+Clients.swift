internal import BinaryCodec
internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes

// Each client sends one request at a time, usually to the leader, and never retries.
extension StateMachineCluster {
  /// The request ID reserved for proposing the log entry that triggers a snapshot. Client requests
  /// use higher IDs.
  static var markRequestID: RequestID { 1 }
  static func requestID(_ operation: Int) -> RequestID { UInt64(operation) + 2 }
  static func operation(_ requestID: RequestID) -> Int { Int(requestID - 2) }

  func wake(_ client: Int) {
    guard isSafetyPhase, pendingOperations[client] == nil else { return }
    let operation = history.count
    history.append(
      StateMachineOperation(
        client: client, call: workload.next(for: client, &clientRandom), began: now))
    pendingOperations[client] = operation
    let guess =
      clientRandom.chance(3, in: 4)
      ? leader?.nodeIndex : Int(clientRandom.below(UInt64(nodes.count)))
    schedule(.request(operation: operation, to: guess ?? 0), in: clientDelay())
    schedule(.clientTimeout(operation: operation), in: parameters.clientTimeout)
  }

  func request(_ operation: Int, at node: StateMachineNode<Machine>) {
    guard node.process != nil else {
      complete(operation, .refused, at: nil)
      return
    }
    switch history[operation].call {
    case .command(let bytes):
      let proposal = Proposal(ticket: Self.requestID(operation), payload: .command(bytes))
      enqueue(.propose([proposal], node.clock.wall(now)), to: node)
    case .query: enqueue(.read([Self.requestID(operation)]), to: node)
    }
  }

  /// Records the outcome of a client's operation. Any later outcome is ignored.
  func complete(_ operation: Int, _ outcome: StateMachineOperation.Outcome, at point: UInt64?) {
    let client = history[operation].client
    guard pendingOperations[client] == operation else { return }
    pendingOperations[client] = nil
    history[operation].outcome = outcome
    history[operation].ended = now
    history[operation].point = point
    let pause = UInt64(parameters.clients) * 1_000_000_000 / max(1, parameters.operationsPerSecond)
    schedule(.clientWakes(client), in: .nanoseconds(clientRandom.below(2 * pause + 1)))
  }

  private func clientDelay() -> TimeSpan {
    clientRandom.span(from: .microseconds(50), to: .milliseconds(2))
  }
}
