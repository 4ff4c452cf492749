internal import ClientProtocol
internal import Determinism

/// Which holds of service addresses a leader may prolong, and which are over for certain.
///
/// A holder asks the leader, and may then answer for its address for `linger`, counted from when it
/// asked. The leader answers once a quorum has acknowledged a round that was sent after the
/// question came. So whatever an earlier leader allowed was asked for before this one was elected:
/// a voter that acknowledged that round voted for this leader later. A hold is over when `linger`,
/// stretched for two clocks, has passed since the later of the two: this leader's election, and its
/// own last answer that allowed the hold. It is over at once when the holder, or its guard, has
/// said so.
///
/// What the leader has proposed to end it never allows again in its term. Another leader answers
/// only when it has applied what the log had at its election, so it knows of it, or it never
/// happens.
struct Subleases: Hashable, Sendable {
  private var elected = Instant(nanoseconds: 0)
  /// When each hold was allowed last, in this term.
  private var allowed = SortedMap<UInt64, Instant>()
  private var closed: [UInt64] = []
  private var released: [UInt64] = []

  /// This node leads from now on.
  mutating func begin(at now: Instant) {
    elected = now
    allowed = SortedMap()
    closed = []
  }

  /// Whether the holder may keep it for another while.
  mutating func allow(_ hold: ServiceHold, at now: Instant) -> Bool {
    guard !closed.contains(hold.number), !released.contains(hold.number) else { return false }
    allowed[hold.number] = now
    return true
  }

  /// From now on it is not allowed any more.
  mutating func close(_ number: UInt64) {
    if !closed.contains(number) { closed.append(number) }
  }

  func isClosed(_ number: UInt64) -> Bool { closed.contains(number) }

  /// Nothing of it is left: its holder says so, or the guard of a holder that is gone.
  mutating func release(_ number: UInt64) {
    guard !released.contains(number) else { return }
    released.append(number)
    // A guard may speak of a hold before this node has applied its entry.
    if released.count > Self.remembered { released.removeFirst() }
  }

  private static let remembered = 1024

  func isReleased(_ number: UInt64) -> Bool { released.contains(number) }

  /// When it is over, whatever became of its holder.
  /// - Parameter stopTimeout: how long its managed unit may outlast the address.
  func end(of hold: ServiceHold, stopTimeout: TimeSpan = .zero) -> Instant {
    if released.contains(hold.number) { return Instant(nanoseconds: 0) }
    return max(elected, allowed[hold.number] ?? elected) + (hold.linger + stopTimeout).stretched
  }
}
