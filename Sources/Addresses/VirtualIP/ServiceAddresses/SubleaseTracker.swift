internal import ClientProtocol
internal import Determinism

/// Tracks which address assignments the leader may renew and which have certainly expired.
///
/// A holder may serve its address for `linger` after sending a renewal request. The leader responds
/// only once a quorum has acknowledged a round sent after the request arrived. Any renewal by an
/// earlier leader was therefore requested before this leader's election: a voter that acknowledged
/// that round voted for this leader later. An assignment expires `linger`, plus clock drift, after
/// the later of this leader's election and its last renewal. It ends immediately if the holder or
/// its guard reports the release.
///
/// After proposing to end an assignment, the leader never renews it in that term. A later leader
/// responds only after applying the log as of its election, so it either sees that proposal or the
/// proposal never commits.
struct SubleaseTracker: Hashable, Sendable {
  private var electedAt = Instant(nanoseconds: 0)
  /// When each assignment was last renewed in this term.
  private var renewedAt = SortedMap<UInt64, Instant>()
  private var closed: [UInt64] = []
  private var released: [UInt64] = []

  /// Resets the tracker when this node becomes leader.
  mutating func begin(at now: Instant) {
    electedAt = now
    renewedAt = SortedMap()
    closed = []
  }

  /// Renews the sublease. Returns false if the assignment is closed or released.
  mutating func renew(_ assignment: AddressAssignment, at now: Instant) -> Bool {
    guard !closed.contains(assignment.number), !released.contains(assignment.number) else {
      return false
    }
    renewedAt[assignment.number] = now
    return true
  }

  /// Stops renewing the assignment.
  mutating func close(_ number: UInt64) {
    if !closed.contains(number) { closed.append(number) }
  }

  func isClosed(_ number: UInt64) -> Bool { closed.contains(number) }

  /// Records a release reported by the holder, or by its guard after the holder exited.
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
      + (assignment.linger + stopTimeout).stretched
  }
}
