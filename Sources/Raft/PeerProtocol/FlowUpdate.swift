package import NetworkTypes
package import RaftTypes

/// The virtual IP holder's open TCP connections, shared so that its successor can notify the
/// clients after a failover.
///
/// Updates are only hints. A missing connection leaves its client to time out as usual, and a stale
/// one costs one stray packet. They are therefore not acknowledged; the next full update makes up
/// for lost ones.
package struct FlowUpdate: Hashable, Sendable {
  /// The term in which the sender holds the virtual IP.
  package let term: Term
  /// Increases with every update in a term, so that stale updates can be ignored.
  package let sequence: UInt64
  /// Whether this update replaces the receiver's whole connection list. If the list exceeds one
  /// message, the remainder follows in incremental updates.
  package let isFullUpdate: Bool
  package let opened: [Flow]
  /// The connections closed since the previous update. Empty in a full update.
  package let closed: [Flow]

  /// - Precondition: There are at most `Limits.flows` flows in total, and `closed` is empty in a
  ///   full update.
  package init(
    term: Term, sequence: UInt64, isFullUpdate: Bool, opened: [Flow], closed: [Flow] = []
  ) {
    let count = opened.count + closed.count
    precondition(count <= Limits.flows, "FlowUpdate: \(count) flows at once")
    precondition(!isFullUpdate || closed.isEmpty, "FlowUpdate: a whole one closes \(closed.count)")
    self.term = term
    self.sequence = sequence
    self.isFullUpdate = isFullUpdate
    self.opened = opened
    self.closed = closed
  }
}
