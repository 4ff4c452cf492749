internal import ClientProtocol
package import Determinism

/// The retention limits for automatic compaction. History beyond either limit is removed.
package struct HistoryRetentionLimit: Hashable, Sendable {
  /// How long superseded versions are kept.
  package var age: TimeSpan?
  /// For how many revisions superseded versions are kept.
  package var revisions: UInt64?

  package init(age: TimeSpan? = nil, revisions: UInt64? = nil) {
    self.age = age
    self.revisions = revisions
  }
}

/// Tracks the age of revisions and decides when to compact the history.
///
/// Each node samples its revision on the monotonic clock, so a wall-clock jump cannot make history
/// look old. After a restart, all existing history counts as new.
struct CompactionScheduler: Sendable {
  /// The number of samples per retention period, which sets the precision of the age limit.
  private static let resolution: UInt64 = 32

  private struct RevisionSample: Sendable {
    let revision: Revision
    let time: Instant
  }

  private let limit: HistoryRetentionLimit
  private var samples: [RevisionSample] = []
  /// The earliest time to propose another compaction, since the previous one may still be in
  /// flight.
  private var backoffUntil = Instant(nanoseconds: 0)

  init(_ limit: HistoryRetentionLimit) { self.limit = limit }

  /// Samples the store's revision if a sample is due.
  mutating func record(_ revision: Revision, at now: Instant) {
    guard let age = limit.age, revision > samples.last?.revision ?? Revision(0),
      now >= nextSampleTime
    else { return }
    samples.append(RevisionSample(revision: revision, time: now))
    // Of the samples older than the retention period, keep only the newest, which is the next
    // compaction target.
    let old = samples.prefix { $0.time + age <= now }.count
    if old > 1 { samples.removeFirst(old - 1) }
  }

  private var nextSampleTime: Instant {
    guard let age = limit.age, let last = samples.last else { return Instant(nanoseconds: 0) }
    return last.time + age / Self.resolution
  }

  /// The newest revision that is known to be older than the age limit.
  func expired(at now: Instant) -> Revision? {
    guard let age = limit.age else { return nil }
    return samples.last { $0.time + age <= now }?.revision
  }

  /// The revision to compact to now, or nil if too little would be removed.
  mutating func compaction(
    revision: Revision, oldest: Revision, at now: Instant
  ) -> Revision? {
    guard now >= backoffUntil else { return nil }
    var wanted = max(oldest, expired(at: now) ?? oldest)
    if let count = limit.revisions,
      revision.number > oldest.number + count + count / Self.resolution
    {
      wanted = max(wanted, Revision(revision.number - count))
    }
    guard wanted > oldest else { return nil }
    backoffUntil = now + .seconds(1)
    return wanted
  }

  /// When the next sample or compaction is due.
  func nextDeadline(revision: Revision, oldest: Revision) -> Instant {
    guard let age = limit.age else { return .distantFuture }
    let due = samples.first(where: { $0.revision > oldest }).map { $0.time + age }
    let isSampled = revision <= samples.last?.revision ?? Revision(0)
    return max(
      backoffUntil, min(due ?? .distantFuture, isSampled ? .distantFuture : nextSampleTime))
  }
}
