internal import ClientProtocol
internal import Determinism

/// Tracks the leases ("subleases") that the leader grants on service address assignments: which may
/// be renewed, and which have certainly expired.
///
/// A holder may serve its address for the duration `releaseDelay` after sending a renewal request.
/// The leader grants the request only after a quorum has acknowledged a heartbeat sent after the
/// request arrived. If an earlier leader granted a renewal, some voter in that quorum voted for the
/// current leader afterwards, so the request was sent before the current leader's election.
///
/// Expiry is therefore measured from this leader's election or from the assignment's last renewal,
/// whichever is later. The assignment has expired once `releaseDelay` plus an allowance for clock
/// drift has passed. It ends immediately if the holder or the holder's vipguard reports the
/// release.
///
/// After proposing to end an assignment, the leader never renews that assignment in the same term.
/// A later leader grants renewals only after applying all entries that were in its log when it was
/// elected. Either it has then seen the proposal, or the proposal will never commit.
struct AddressLeaseExpiryTracker: Hashable, Sendable {
  private var electedAt = Instant(nanoseconds: 0)
  /// When each assignment was last renewed in this term.
  private var renewedAt = SortedMap<UInt64, Instant>()
  /// The assignments that this leader no longer renews.
  private var closed: [UInt64] = []
  private var released: [UInt64] = []

  /// Resets the tracker when this node becomes leader.
  mutating func begin(at now: Instant) {
    electedAt = now
    renewedAt = SortedMap()
    closed = []
  }

  /// Forgets the assignments that have ended in the log, which is applied up to `index`.
  mutating func retain(_ entries: [ServiceAddressEntry], through index: UInt64) {
    let current = SortedMap(entries.compactMap { $0.hold?.number }.sorted().map { ($0, true) })
    renewedAt.removeAll { number, _ in current[number] == nil }
    closed.removeAll { current[$0] == nil }
    released.removeAll { $0 <= index && current[$0] == nil }
  }

  /// Renews the lease on an address assignment. Returns false if `close` or `release` has been
  /// called for that assignment.
  mutating func renew(_ assignment: AddressAssignment, at now: Instant) -> Bool {
    guard !closed.contains(assignment.number), !released.contains(assignment.number) else {
      return false
    }
    renewedAt[assignment.number] = now
    return true
  }

  func lastRenewal(of number: UInt64) -> Instant? { renewedAt[number] }

  /// Stops renewing the assignment.
  mutating func close(_ number: UInt64) {
    if !closed.contains(number) { closed.append(number) }
  }

  func isClosed(_ number: UInt64) -> Bool { closed.contains(number) }

  /// Records that an assignment's address was released. The report comes from the holder's kvnode,
  /// or from its vipguard if kvnode has exited.
  mutating func release(_ number: UInt64) {
    guard !released.contains(number) else { return }
    released.append(number)
    // Keep a bounded history of releases, including those of unknown assignments: a release notice
    // may arrive before this node has applied the log entry that created the assignment.
    if released.count > Self.releaseHistorySize { released.removeFirst() }
  }

  private static let releaseHistorySize = 1024

  func isReleased(_ number: UInt64) -> Bool { released.contains(number) }

  /// Returns the time by which the assignment has certainly expired, even if its holder crashed.
  ///
  /// - Parameter stopTimeout: the additional time that the address's systemd unit may need to stop.
  func end(of assignment: AddressAssignment, stopTimeout: TimeSpan = .zero) -> Instant {
    if released.contains(assignment.number) { return Instant(nanoseconds: 0) }
    return max(electedAt, renewedAt[assignment.number] ?? electedAt)
      + (assignment.releaseDelay + stopTimeout).stretched
  }
}
