internal import Determinism
internal import RaftTypes

/// Measures how a leader's entries commit. It samples once per heartbeat interval, so it adds no
/// work to a write.
struct CommitTiming: Hashable, Sendable {
  /// When the commit index last advanced, or had no entry to wait for.
  private(set) var advancedAt: Instant
  /// How long a recent entry was seen to wait for its commit. Zero if commits take less than a
  /// heartbeat interval.
  private(set) var latency = TimeSpan.zero
  private var commit = LogIndex.zero
  private var timedIndex = LogIndex.zero
  /// When the measurement of `timedIndex`'s commit latency began. Nil once it has committed.
  private var timedSince: Instant?
  private var waited = TimeSpan.zero

  init(at now: Instant) { advancedAt = now }

  mutating func sample(commit: LogIndex, last: LogIndex, at now: Instant) {
    if commit > self.commit || commit == last { advancedAt = now }
    self.commit = commit
    if let timedSince, commit < timedIndex {
      waited = now.since(timedSince)
      latency = max(latency, waited)
      return
    }
    if timedSince.take() != nil { latency = waited }
    if last > timedIndex { (timedIndex, timedSince, waited) = (last, now, .zero) }
  }
}
