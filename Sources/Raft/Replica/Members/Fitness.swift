internal import Determinism
internal import RaftCore
internal import RaftTypes

/// Whether a node would be a good leader: clients can reach it at the address, and its disk
/// answers. A leader that is not hands over to a node that is; when there is none, it stays
/// (pitfall 45).
struct Fitness: Sendable {
  /// Since when a sync has been outstanding without any that ended.
  private var waitsSince: Instant?
  private var newestWrite: UInt64 = 0
  /// Since when the hard state has been on its way to the disk.
  var hardStateWaitsSince: Instant?
  /// Why this node could not hold the address, as its own host says.
  private(set) var obstacle: String?
  /// Until then the node counts as unfit: claims failed for a reason that may be this host's alone,
  /// so others are asked first.
  private var outUntil = Instant(nanoseconds: 0)
  private var failures: UInt64 = 0
  private var failedIn = Term.zero
  /// No second attempt to hand over before: the first may have found nobody better.
  private(set) var restUntil = Instant(nanoseconds: 0)
  private var rest: TimeSpan
  private let stallTimeout: TimeSpan
  private let leastRest: TimeSpan

  /// A busy disk takes a second for a sync now and then. The followers commit without the leader's
  /// disk meanwhile, so a transfer would only move the virtual IP for nothing.
  init(_ settings: Settings) {
    stallTimeout = max(settings.electionLeast, .seconds(2))
    leastRest = settings.electionMost * 2
    rest = leastRest
  }

  mutating func wrote(_ sequence: UInt64, at now: Instant) {
    newestWrite = sequence
    if waitsSince == nil { waitsSince = now }
  }

  mutating func synced(_ sequence: UInt64, at now: Instant) {
    waitsSince = sequence >= newestWrite ? nil : now
  }

  /// What stood in the way was all that can be known of earlier failures.
  mutating func found(_ obstacle: String?) {
    self.obstacle = obstacle
    if obstacle == nil { forgive() }
  }

  /// A claim of that term failed. One more failed term keeps the node out twice as long: where
  /// everybody fails, leadership comes to rest.
  mutating func addressFailed(in term: Term, at now: Instant) {
    if term > failedIn || failures == 0 { failures += 1 }
    failedIn = max(term, failedIn)
    let span = Self.shortestMemory * (1 << min(failures - 1, 6))
    outUntil = now + span
  }

  mutating func addressTaken() {
    forgive()
    rest = leastRest
  }

  private mutating func forgive() {
    outUntil = Instant(nanoseconds: 0)
    failures = 0
  }

  /// From one minute to about one hour.
  private static let shortestMemory = TimeSpan.seconds(60)
  private static let longestRest = TimeSpan.seconds(300)

  /// Each hand-over that follows another soon is followed by a longer rest.
  mutating func handsOver(at now: Instant, backingOff: Bool = true) {
    guard backingOff else {
      restUntil = now + leastRest / 4
      return
    }
    if now > restUntil + rest * 8 { rest = leastRest }
    restUntil = now + rest
    rest = min(rest * 2, Self.longestRest)
  }

  func isStalled(at now: Instant) -> Bool {
    waitsSince.map { now >= $0 + stallTimeout } ?? false
  }

  /// Whether the disk has been silent for so long that clients are better off at another node.
  func isHung(at now: Instant) -> Bool {
    let since = min(waitsSince ?? now, hardStateWaitsSince ?? now)
    return now >= since + Self.hangTimeout
  }

  static let hangTimeout = TimeSpan.seconds(5)

  func isFit(at now: Instant, diskIsFull: Bool) -> Bool {
    !diskIsFull && obstacle == nil && now >= outUntil && !isStalled(at: now)
  }

  /// For the log, when an unfit leader transfers leadership.
  func problem(at now: Instant, diskIsFull: Bool) -> String {
    if diskIsFull { return "the disk is full" }
    if isStalled(at: now) {
      return "a disk sync has been pending for \(stallTimeout.milliseconds) ms"
    }
    return obstacle
      ?? (now < outUntil ? "the virtual IP cannot be acquired" : "the node is drained")
  }

  /// When the disk will have taken too long, unless it answers.
  func nextDeadline(after now: Instant) -> Instant {
    guard let waitsSince, now < waitsSince + stallTimeout else { return .distantFuture }
    return waitsSince + stallTimeout
  }
}
