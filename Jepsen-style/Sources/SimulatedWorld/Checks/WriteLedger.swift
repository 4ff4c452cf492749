internal import ClientProtocol
internal import RaftTypes

/// Checks that no write is committed more often than clients submitted it, and that forwarded
/// writes are committed in their term and in order.
struct WriteLedger {
  /// For each command, its submissions minus its commits and its "not applied" responses.
  private var balances: [Command: Int] = [:]
  /// The last committed sequence number of each process run.
  private var sequences: [UInt64: UInt64] = [:]

  mutating func recordSubmission(_ command: Command) {
    switch command.operation {
    case .put, .putFor, .delete, .transaction, .add, .session, .settle, .release, .auth,
      .raiseRevision, .lease(.grant), .quota:
      balances[command, default: 0] += 1
    // Leaders propose or repeat these commands themselves.
    case .compact, .lease, .service: break
    }
  }

  mutating func recordRejection(_ command: Command) throws(SimulationViolation) {
    try debit(command)
  }

  mutating func recordCommit(_ command: Command, at position: LogPosition)
    throws(SimulationViolation)
  {
    try debit(command.asSubmitted)
    guard let id = command.forwardedID else { return }
    let previous = sequences.updateValue(id.sequence, forKey: id.run) ?? 0
    guard id.term == position.term, id.sequence > previous else {
      throw SimulationViolation("forwarding order: \(position) holds \(id) after \(previous)")
    }
  }

  private mutating func debit(_ command: Command) throws(SimulationViolation) {
    guard let balance = balances[command] else { return }
    guard balance > 0 else {
      throw SimulationViolation(
        "exactly once: \(command.operation) is committed twice, or although it was rejected")
    }
    balances[command] = balance - 1
  }
}

extension Command {
  /// The command without the fields that nodes add to it.
  var asSubmitted: Command { Command(operation, stamp: stamp, key: key, lock: lock) }
}
