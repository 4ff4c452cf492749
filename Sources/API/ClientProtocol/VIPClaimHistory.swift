public import Determinism
public import RaftTypes

/// Identifies a released virtual IP claim by its term and node.
public struct VIPRelease: Hashable, Sendable {
  public let term: Term
  public let node: NodeID

  public init(term: Term, by node: NodeID) {
    self.term = term
    self.node = node
  }
}

/// The replicated history of virtual IP claims, acquisitions and releases.
///
/// A new leader uses it to compute how long an earlier holder could still be serving the address. A
/// later claim must not hide an earlier one: a leader that crashes before it may acquire the
/// address proves nothing about the previous holder (pitfall 70).
public struct VIPClaimHistory: Hashable, Sendable {
  /// One leader's claim of the virtual IP, with the times at which it acquired and released the
  /// address.
  public struct Entry: Hashable, Sendable {
    public let term: Term
    public let claim: VIPClaim
    /// The log time at which the claim was applied.
    public let claimedAt: LogTime
    public internal(set) var heldAt: LogTime?
    public internal(set) var releasedAt: LogTime?

    public init(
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
  public private(set) var entries: [Entry]
  /// The longest time (`VIPClaim.linger`) for which a claimant evicted from `entries` might still
  /// serve the virtual IP.
  public private(set) var forgotten: TimeSpan

  public init(entries: [Entry] = [], forgotten: TimeSpan = .zero) {
    self.entries = entries
    self.forgotten = forgotten
  }

  /// Records the virtual IP claim that the leader logged in the first entry of `term`.
  public mutating func claim(_ claim: VIPClaim, in term: Term, at time: LogTime) {
    entries.append(Entry(term: term, claim: claim, claimedAt: time))
    guard entries.count > Limits.claims else { return }
    let dropped = entries.removeFirst()
    // A leader acquires the virtual IP only after all earlier claims have ended, so claims evicted
    // before this one no longer matter.
    if dropped.heldAt != nil { forgotten = .zero }
    if dropped.releasedAt == nil { forgotten = max(forgotten, dropped.claim.linger) }
  }

  /// Records that the leader of `term` acquired or released the address.
  public mutating func note(_ action: VIPClaimEvent, in term: Term, at time: LogTime) {
    guard let index = entries.lastIndex(where: { $0.term == term }) else { return }
    switch action {
    case .held: if entries[index].heldAt == nil { entries[index].heldAt = time }
    case .released: if entries[index].releasedAt == nil { entries[index].releasedAt = time }
    }
  }

  /// Returns how long a node other than `node` could still serve the address after a quorum's last
  /// contact with any leader, given the claims of terms before `term`.
  ///
  /// An acquired claim proves that all earlier claims had ended. A claim's own `linger` is ignored
  /// only if it was released, or if it belongs to `node`, which gave up the address when it lost
  /// leadership.
  /// - Parameter released: A claim known to be released, although the release is not in the log
  ///   yet.
  public func linger(
    before term: Term, for node: NodeID, released: VIPRelease? = nil
  ) -> TimeSpan {
    var longest = TimeSpan.zero
    for entry in entries.reversed() where entry.term < term {
      // A released claim must have been acquired first, so it also proves that all earlier claims
      // had ended.
      let isReleased =
        entry.releasedAt != nil
        || released == VIPRelease(term: entry.term, by: entry.claim.node)
      if !isReleased, entry.claim.node != node { longest = max(longest, entry.claim.linger) }
      if entry.heldAt != nil || isReleased { return longest }
    }
    return max(longest, forgotten)
  }
}
