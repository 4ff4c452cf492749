internal import ClientProtocol
package import Determinism

/// How much history a cluster keeps by itself; what is beyond either bound goes.
package struct HistoryLimit: Hashable, Sendable {
  /// What was replaced longer ago.
  package var age: TimeSpan?
  /// What was replaced more revisions ago.
  package var revisions: UInt64?

  package init(age: TimeSpan? = nil, revisions: UInt64? = nil) {
    self.age = age
    self.revisions = revisions
  }
}

/// Knows how old revisions are, and says when history is to be compacted.
///
/// Every node notes which revision its store had when, on its own monotonic clock: no date can make
/// history look old. A node that has just started knows nothing of the time before, and takes what
/// it finds for new.
struct HistoryKeeping: Sendable {
  /// The bound on age is kept to one part in so many, and so many notes are held at most.
  private static let parts: UInt64 = 32

  private struct Note: Sendable {
    let revision: Revision
    let time: Instant
  }

  private let limit: HistoryLimit
  private var notes: [Note] = []
  /// No new proposal before: the last may be on its way.
  private var restUntil = Instant(nanoseconds: 0)

  init(_ limit: HistoryLimit) { self.limit = limit }

  /// Notes what the store's revision is, from time to time.
  mutating func pass(_ revision: Revision, at now: Instant) {
    guard let age = limit.age, revision > notes.last?.revision ?? Revision(0), now >= nextNote
    else { return }
    notes.append(Note(revision: revision, time: now))
    // Of those that are old enough the newest says it all.
    let old = notes.prefix { $0.time + age <= now }.count
    if old > 1 { notes.removeFirst(old - 1) }
  }

  private var nextNote: Instant {
    guard let age = limit.age, let last = notes.last else { return Instant(nanoseconds: 0) }
    return last.time + age / Self.parts
  }

  /// The revision to which the leader should have history compacted now; nil: there is too little
  /// to be worth an entry.
  mutating func compaction(
    revision: Revision, oldest: Revision, at now: Instant
  ) -> Revision? {
    guard now >= restUntil else { return nil }
    var wanted = oldest
    if let age = limit.age, let old = notes.last(where: { $0.time + age <= now }) {
      wanted = max(wanted, old.revision)
    }
    if let count = limit.revisions, revision.number > oldest.number + count + count / Self.parts {
      wanted = max(wanted, Revision(revision.number - count))
    }
    guard wanted > oldest else { return nil }
    restUntil = now + .seconds(1)
    return wanted
  }

  /// When to look again although nothing happens.
  func nextDeadline(revision: Revision, oldest: Revision) -> Instant {
    guard let age = limit.age else { return .distantFuture }
    let due = notes.first(where: { $0.revision > oldest }).map { $0.time + age }
    let isNoted = revision <= notes.last?.revision ?? Revision(0)
    return max(restUntil, min(due ?? .distantFuture, isNoted ? .distantFuture : nextNote))
  }
}
