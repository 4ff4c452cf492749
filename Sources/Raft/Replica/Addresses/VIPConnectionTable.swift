internal import NetworkTypes
internal import PeerProtocol
internal import RaftTypes

/// The connections reported by the latest known holder of the virtual IP.
///
/// Invariant: all belong to one term. Updates from earlier terms are ignored.
struct VIPConnectionTable: Sendable {
  private(set) var flows = TCPFlowSet()
  private var term = Term.zero
  private var sequence: UInt64 = 0

  /// Applies an update unless it is stale. Sequence gaps are tolerated, because the next full
  /// update fills them.
  mutating func apply(_ update: VIPConnectionUpdate) {
    guard update.term > term || (update.term == term && update.sequence > sequence) else { return }
    if update.isFullUpdate || update.term > term { flows = TCPFlowSet() }
    term = update.term
    sequence = update.sequence
    for flow in update.closed { flows.remove(flow) }
    for flow in update.opened { flows.insert(flow) }
  }

  /// Empties the table when this node acquires the virtual IP in `term`.
  /// - Returns: The previous holder's connections and `own`, in message-sized batches.
  mutating func inherit(in term: Term, adding own: [Flow]) -> [[Flow]] {
    for flow in own.sorted() { flows.insert(flow) }
    let all = flows.all
    self = VIPConnectionTable()
    self.term = term
    return stride(from: 0, to: all.count, by: PeerProtocol.Limits.flows).map {
      Array(all[$0..<min($0 + PeerProtocol.Limits.flows, all.count)])
    }
  }
}
