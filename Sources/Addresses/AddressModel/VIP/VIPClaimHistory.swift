package import Determinism
package import RaftTypes

/// Identifies a released virtual IP claim by its term and node.
package struct VIPRelease: Hashable, Sendable {
  package let term: Term
  package let node: NodeID

  package init(term: Term, by node: NodeID) {
    self.term = term
    self.node = node
  }
}

/// The replicated history of the virtual IP: each leader's claim (its declared intent to acquire
/// the address), acquisition and release.
///
/// A new leader uses the history to compute how long an earlier holder could still be serving the
/// address. The latest claim alone is not enough: its leader may have crashed while still waiting
/// to acquire the address, so the previous holder may still be serving it (pitfall 70).
package struct VIPClaimHistory: Hashable, Sendable {
  /// One leader's claim of the virtual IP, with the times at which it acquired and released the
  /// address.
  package struct Entry: Hashable, Sendable {
    package let term: Term
    package let claim: VIPClaim
    /// The log time at which the claim was applied.
    package let claimedAt: LogTime
    package internal(set) var heldAt: LogTime?
    package internal(set) var releasedAt: LogTime?
    /// How long the address was without service before `heldAt`, if the leader recorded it.
    package var downtime: TimeSpan?

    package init(
      term: Term, claim: VIPClaim, claimedAt: LogTime, heldAt: LogTime? = nil,
      releasedAt: LogTime? = nil
    ) {
      self.term = term
      self.claim = claim
      self.claimedAt = claimedAt
      self.heldAt = heldAt
      self.releasedAt = releasedAt
    }
  }

  /// The newest `Limits.claims` claims, in ascending term order.
  package private(set) var entries: [Entry]
  /// Summarizes the old claims that were dropped from `entries`: the longest time
  /// (`VIPClaim.releaseDelay`) for which any of their nodes might still serve the virtual IP.
  package private(set) var forgotten: TimeSpan

  package init(entries: [Entry] = [], forgotten: TimeSpan = .zero) {
    self.entries = entries
    self.forgotten = forgotten
  }

  /// Records the virtual IP claim that the leader logged in the first entry of `term`.
  package mutating func claim(_ claim: VIPClaim, in term: Term, at time: LogTime) {
    entries.append(Entry(term: term, claim: claim, claimedAt: time))
    guard entries.count > Limits.claims else { return }
    let dropped = entries.removeFirst()
    // If the dropped entry's leader acquired the virtual IP, all earlier holders had stopped
    // serving it by then. The wait time kept for those holders can therefore be reset.
    if dropped.heldAt != nil { forgotten = .zero }
    if dropped.releasedAt == nil { forgotten = max(forgotten, dropped.claim.releaseDelay) }
  }

  /// Records that the leader of `term` acquired or released the address.
  package mutating func note(_ action: VIPClaimEvent, in term: Term, at time: LogTime) {
    guard let index = entries.lastIndex(where: { $0.term == term }) else { return }
    switch action {
    case .held: if entries[index].heldAt == nil { entries[index].heldAt = time }
    case .released: if entries[index].releasedAt == nil { entries[index].releasedAt = time }
    }
  }

  /// Records that the leader of `term` acquired the address after a known time without service.
  package mutating func note(_ failover: VIPFailoverRecord, in term: Term, at time: LogTime) {
    guard let index = entries.lastIndex(where: { $0.term == term }), entries[index].heldAt == nil
    else { return }
    (entries[index].heldAt, entries[index].downtime) = (time, failover.downtime)
  }

  /// Returns how long a node other than `node` could still be serving the virtual IP, counted from
  /// a quorum's last contact with any leader. Only claims from terms before `term` are considered.
  ///
  /// If a leader acquired the address, all claims before its own had already ended. Every remaining
  /// claim contributes its `releaseDelay`, unless it was released or belongs to `node`, which gave
  /// up the address when it lost leadership.
  /// - Parameter released: A claim known to be released, although the release is not in the log
  ///   yet.
  package func releaseDelay(
    before term: Term, for node: NodeID, released: VIPRelease? = nil
  ) -> TimeSpan {
    var longest = TimeSpan.zero
    for entry in entries.reversed() where entry.term < term {
      // A leader can release the virtual IP only after acquiring it. A release therefore proves, as
      // an acquisition does, that all earlier holders had stopped serving the address.
      let isReleased =
        entry.releasedAt != nil
        || released == VIPRelease(term: entry.term, by: entry.claim.node)
      if !isReleased, entry.claim.node != node { longest = max(longest, entry.claim.releaseDelay) }
      if entry.heldAt != nil || isReleased { return longest }
    }
    return max(longest, forgotten)
  }
}
