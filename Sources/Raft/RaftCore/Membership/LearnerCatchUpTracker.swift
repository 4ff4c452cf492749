internal import Determinism
internal import RaftTypes

/// Decides when a learner has caught up enough to be promoted. Replication is measured in rounds. A
/// round ends when the learner has all entries that the leader had when the round began. If a round
/// takes less than an election timeout, the learner is fast enough not to delay commits
/// (dissertation §4.2.1).
struct LearnerCatchUpTracker: Hashable, Sendable {
  enum Status: Hashable, Sendable { case inProgress, caughtUp, failed }

  private var rounds = 0
  private var target: LogIndex
  private var startTime: Instant
  // The learner's match index and received snapshot bytes at the last check.
  private var reached = LogIndex.zero
  private var received: UInt64 = 0
  private var lastProgressAt: Instant

  /// The number of rounds after which a slow learner's catch-up fails (dissertation §4.2.1).
  private static let roundLimit = 10
  /// A learner's catch-up fails after this many election timeouts without progress. That is long
  /// enough for the learner to restart, and short enough to report a mistyped address promptly.
  private static let stallElectionTimeouts: UInt64 = 20

  init(target: LogIndex, at now: Instant) {
    self.target = target
    startTime = now
    lastProgressAt = now
  }

  /// Evaluates the learner's progress. `last` is the leader's last log index.
  mutating func evaluate(
    _ progress: Progress, last: LogIndex, at now: Instant, _ settings: Settings
  ) -> Status {
    record(progress, at: now)
    if now >= lastProgressAt + settings.maxElectionTimeout * Self.stallElectionTimeouts {
      return .failed
    }
    guard progress.match >= target, progress.contact != nil, !progress.needsState else {
      return .inProgress
    }
    if now < startTime + settings.minElectionTimeout { return .caughtUp }
    rounds += 1
    guard rounds < Self.roundLimit else { return .failed }
    target = last
    startTime = now
    return .inProgress
  }

  private mutating func record(_ progress: Progress, at now: Instant) {
    var bytes: UInt64 = 0
    if case .snapshotting(let transfer) = progress.flow { bytes = transfer.received }
    if progress.match > reached || bytes != received || progress.match >= target {
      lastProgressAt = now
    }
    reached = progress.match
    received = bytes
  }
}
