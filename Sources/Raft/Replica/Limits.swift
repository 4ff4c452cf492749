package import Determinism

/// Resource limits and snapshot thresholds of a replica.
package struct Limits: Hashable, Sendable {
  /// The number of bootstrap proposals that a founder keeps. A new one is needed only after a disk
  /// is wiped.
  static let foundingCommitments = 8
  /// Maximum calls in progress, local and forwarded. At 20,000 calls per second, a stalled cluster
  /// starts rejecting calls well before the default 5 s timeout.
  package var calls = 16_384
  /// Maximum long reads queued on the scan thread. Each retains the records replaced since it
  /// began. At a few milliseconds each, a full queue still finishes in time.
  package var scans = 256
  /// The apply budget per step in `WorkBudget` units, about 10 ms.
  package var workPerStep = 5000
  /// Maximum open watches, at about 500 bytes each.
  package var watches = 100_000
  /// The leader proposes a snapshot once the applied command bytes reach the state size
  /// (dissertation §5.1.2), but at least this many, so that small states are not snapshotted
  /// constantly. This fills one log segment and takes half a second to replay.
  package var minSnapshotBytes: UInt64 = 64 << 20
  /// Caps the snapshot threshold at this value or the state size divided by `snapshotStateDivisor`,
  /// whichever is greater. Replay is about four times slower than loading, so it takes a few
  /// seconds or as long as the load. Write amplification stays at most four, unless the entry count
  /// triggers the snapshot.
  package var maxSnapshotBytes: UInt64 = 1 << 30
  package var snapshotStateDivisor: UInt64 = 4
  /// A snapshot is also due once the applied entries reach the number of records in the state, but
  /// at least this many.
  package var minSnapshotEntries: UInt64 = 200_000
  /// The minimum growth of the log files that triggers a snapshot. Includes padding: small entries
  /// written one at a time take 4 KiB each.
  package var minSnapshotDiskBytes: UInt64 = 256 << 20
  /// An early snapshot is taken after this much idle time, if at least `minIdleBytes` and
  /// 1/`idleStateDivisor` of the state size were applied since the last one. That limits write
  /// amplification to eight.
  package var idleTime = TimeSpan.seconds(2)
  /// This many calls restart the idle timer, because a snapshot would compete with reads for CPU.
  package var idleCalls = 2000
  package var minIdleBytes: UInt64 = 16 << 20
  package var idleStateDivisor: UInt64 = 8
  /// A stopping node writes a snapshot if it applied this many command bytes since the last one.
  /// Less than this replays within 0.1 s.
  package var minShutdownSnapshotBytes: UInt64 = 16 << 20
  /// Bytes of one snapshot chunk: 256 KiB are 2 ms of a 1 Gbit/s link.
  package var chunkBytes = 256 << 10
  /// The maximum number of warnings in a node's status, and the maximum length of each.
  static let warnings = 8
  static let warningBytes = 1000
  /// Maximum warnings about other recovery epochs, so that they do not crowd out other warnings.
  static let epochWarnings = 3
  /// Maximum epochs tracked from incoming connections, which may be unauthenticated.
  static let incomingEpochs = 8
  /// How long an alert about another epoch stays active. Spans several monitoring scrapes.
  static let epochAlert = TimeSpan.seconds(60)
  /// The maximum timeout that a call may specify.
  package var timeoutMilliseconds: UInt32 = 120_000

  package init() {}
}
