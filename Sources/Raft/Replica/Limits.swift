package import Determinism

/// Resource limits and snapshot thresholds of a replica.
package struct Limits: Hashable, Sendable {
  /// Maximum accepted bootstrap proposals that a node keeps. A new proposal is needed only after a
  /// disk is wiped.
  static let foundingCommitments = 8
  /// Maximum calls in progress, local and forwarded. At 20,000 calls per second, a stalled cluster
  /// starts rejecting calls well before the default 5 s timeout.
  package var calls = 16_384
  /// Maximum large reads queued for the background thread. Each pins a view of the store in memory.
  /// At a few milliseconds per read, a full queue drains before the requests time out.
  package var scans = 256
  /// Maximum work spent applying entries per event-loop iteration, in `WorkBudget` units (about 10
  /// ms).
  package var workPerStep = 5000
  /// Maximum open watches, at about 500 bytes each.
  package var watches = 100_000
  /// Minimum applied command bytes that trigger a snapshot. The threshold is normally the size of
  /// the state (dissertation §5.1.2); this minimum keeps small states from being snapshotted
  /// constantly. It equals one log segment, which replays in half a second.
  package var minSnapshotBytes: UInt64 = 64 << 20
  /// Maximum applied command bytes between snapshots, raised to the state size divided by
  /// `snapshotStateDivisor` if that is greater. Replaying the log is about four times slower than
  /// loading a snapshot, so replay at startup takes a few seconds or as long as the load. Write
  /// amplification stays at most four, unless the entry count triggers the snapshot.
  package var maxSnapshotBytes: UInt64 = 1 << 30
  package var snapshotStateDivisor: UInt64 = 4
  /// Minimum applied entries that trigger a snapshot. If the store has more records than this, its
  /// record count is the threshold.
  package var minSnapshotEntries: UInt64 = 200_000
  /// The minimum growth of the log files that triggers a snapshot. Includes padding: small entries
  /// written one at a time take 4 KiB each.
  package var minSnapshotDiskBytes: UInt64 = 256 << 20
  /// An early snapshot is taken after this much idle time, if at least `minIdleBytes` and
  /// 1/`idleStateDivisor` of the state size were applied since the last one. That limits write
  /// amplification to eight.
  package var idleTime = TimeSpan.seconds(2)
  /// The number of client calls after which the node counts as busy and postpones its idle
  /// snapshot, which would compete with reads for CPU.
  package var idleCalls = 2000
  package var minIdleBytes: UInt64 = 16 << 20
  package var idleStateDivisor: UInt64 = 8
  /// A stopping node writes a snapshot if it applied this many command bytes since the last one.
  /// Less than this replays within 0.1 s.
  package var minShutdownSnapshotBytes: UInt64 = 16 << 20
  /// Maximum size of a snapshot chunk in bytes. Sending 256 KiB takes 2 ms at 1 Gbit/s.
  package var chunkBytes = 256 << 10
  /// The maximum number of warnings in a node's status, and the maximum length of each.
  static let warnings = 8
  static let warningBytes = 1000
  /// Maximum warnings about other recovery epochs, so that they do not crowd out other warnings.
  static let epochWarnings = 3
  /// Maximum recovery epochs tracked from incoming connections, which may be unauthenticated.
  static let incomingEpochs = 8
  /// How long an alert about another recovery epoch stays active. Spans several monitoring scrapes.
  static let epochAlert = TimeSpan.seconds(60)
  /// The maximum timeout that a call may specify.
  package var timeoutMilliseconds: UInt32 = 120_000

  package init() {}
}
