package import NetworkTypes
package import RaftTypes

/// A list of the open TCP connections on the virtual IP. The holder sends it to its peers, so that
/// the next holder can notify the clients after a failover.
///
/// Updates are only hints. If a connection is missing from the list, its client times out as usual.
/// If a listed connection has already closed, one unnecessary packet is sent. Updates are therefore
/// not acknowledged; the next full update makes up for lost ones.
package struct VIPConnectionUpdate: Hashable, Sendable {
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
    precondition(count <= Limits.flows, "VIPConnectionUpdate: \(count) flows at once")
    precondition(
      !isFullUpdate || closed.isEmpty, "VIPConnectionUpdate: a whole one closes \(closed.count)")
    self.term = term
    self.sequence = sequence
    self.isFullUpdate = isFullUpdate
    self.opened = opened
    self.closed = closed
  }
}
