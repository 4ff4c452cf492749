internal import NetworkTypes
internal import PeerProtocol
internal import RaftTypes

/// The connections of the newest known holder of the virtual IP, as far as it has reported them.
///
/// Invariant: all of them are of one term; nothing of an earlier one is taken any more.
struct FlowTable: Sendable {
  private(set) var flows = FlowSet()
  private var term = Term.zero
  private var sequence: UInt64 = 0

  /// Takes an update as far as it is new. After a gap it is used all the same; what is missing
  /// comes with the next whole update.
  mutating func take(_ update: FlowUpdate) {
    guard update.term > term || (update.term == term && update.sequence > sequence) else { return }
    if update.isWhole || update.term > term { flows = FlowSet() }
    term = update.term
    sequence = update.sequence
    for flow in update.closed { flows.remove(flow) }
    for flow in update.opened { flows.insert(flow) }
  }

  /// Empties the table for a node that holds the address in `term`, and is the newest holder then.
  /// - Returns: whom it has to tell, in pieces that one message takes.
  mutating func inherit(in term: Term) -> [[Flow]] {
    let all = flows.all
    self = FlowTable()
    self.term = term
    return stride(from: 0, to: all.count, by: PeerProtocol.Limits.flows).map {
      Array(all[$0..<min($0 + PeerProtocol.Limits.flows, all.count)])
    }
  }
}
