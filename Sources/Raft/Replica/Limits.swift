package import Determinism

/// Resource limits and snapshot thresholds of a replica.
package struct Limits: Hashable, Sendable {
  /// Maximum accepted bootstrap proposals that a node keeps. A new proposal is needed only after a
  /// disk is wiped.
  static let foundingCommitments = 8
  /// The maximum number of client requests in progress, including forwarded ones. If the cluster
  /// stalls at 20,000 requests per second, this limit is reached and new requests are rejected well
  /// before the default 5 s timeout.
  package var calls = 16_384
  /// For how many process runs of one peer a leader remembers the last forwarded write. A frame
  /// cannot outlive its connection, so only the latest two runs can matter.
  static let trackedProcessRunsPerPeer = 4
  /// How many ended forwarding attempts may stay in memory, so that they are removed in batches.
  static let maxRetainedEndedAttempts = 64
  /// Maximum large reads queued for the background thread. Each pins a view of the store in memory.
  /// At a few milliseconds per read, a full queue drains before the requests time out.
  package var scans = 256
  /// Extra queue slots beyond `scans`, reserved for users with few queued reads (`FairShare`).
  package var scanReserve = 0
  /// The bytes of small writes that a leader accepts each time that it reaches its memory limit.
  package var memoryReserve = 0
  /// The largest write that may use `memoryReserve`, and the overhead charged for each write.
  static let maxReservedWriteBytes = 16 << 10
  static let perWriteOverheadBytes = 256
  /// Percentages of the memory limit. At `highMemoryPercent`, a leader starts to count each user's
  /// writes. At `heavyUserPercent`, it rejects a user who makes three quarters of them. At
  /// `shortagePercent`, it compacts history early, down to `relievedPercent`. A full node accepts
  /// writes again below `shortagePercent`.
  static let (highMemoryPercent, heavyUserPercent) = (80, 90)
  static let (shortagePercent, relievedPercent) = (95, 91)
  /// Divisors of the memory limit. The first gives the bytes that a user must write to count as
  /// heavy, and the second the total at which all users' write counts are halved.
  static let (significantWritesDivisor, recentWritesDivisor) = (64, 8)
  /// History younger than this is never compacted early, so that watches and paged reads go on.
  static let protectedHistory = TimeSpan.seconds(10)
  /// The time for freed memory to show in a measurement: two purges and measurements.
  static let shortagePause = TimeSpan.milliseconds(500)
  /// How many unapplied entries a leader without memory or disk space searches for an earlier
  /// attempt of a rejected write (0.2 ms). With more entries, it reports the outcome as unknown.
  static let maxEntriesSearchedForRetry = 1024
  /// How far a node below the live level looks into its unapplied entries for a raise.
  static let levelLookaheadBytes = 64 << 10
  /// Maximum work spent applying entries per event-loop iteration, in `EntryApplyBudget` units
  /// (about 10 ms).
  package var workPerStep = 5000
  /// Maximum open watches, at about 500 bytes each.
  package var watches = 100_000
  /// Maximum changes that a watch searches directly on the event loop, about 0.1 ms of work.
  static let inlineWatchSearch = 1000
  /// Maximum changed keys to look up in the watch index at once: as many puts as one step applies.
  /// If more keys changed, all waiting watches are woken instead.
  static let watchKeyLookups = 5000
  /// The watch work that takes about as long as one unit of `workPerStep`.
  static let searchedChangesPerWorkUnit = 20
  static let eventsPerWorkUnit = 2
  static let eventBytesPerWorkUnit = 2048
  /// Watch deadlines are rounded up to a multiple of this, so that many share one step.
  static let watchTimerResolution = TimeSpan.milliseconds(50)
  /// The delay before unfinished watch work continues, which lets the event loop serve its sockets.
  static let watchPause = TimeSpan.microseconds(100)
  /// Replaces `watchPause` while events are throttled, as the I/O threads then have a backlog.
  static let throttledWatchPause = TimeSpan.milliseconds(1)
  /// The lower bound on the snapshot threshold, in bytes of commands applied since the last
  /// snapshot. The threshold is normally the size of the store (Raft dissertation §5.1.2), so a
  /// small store would otherwise be snapshotted constantly. The default equals one log segment,
  /// which replays in half a second.
  package var minSnapshotBytes: UInt64 = 64 << 20
  /// The upper bound on the snapshot threshold, in bytes of commands applied since the last
  /// snapshot. The effective bound is `max(maxSnapshotBytes, store size / snapshotStateDivisor)`.
  ///
  /// Replaying the log is about four times slower than loading a snapshot. With this bound, replay
  /// at startup takes a few seconds or, for a large store, about as long as loading the snapshot.
  /// Snapshots write at most four bytes per applied byte, unless the entry count triggers them
  /// earlier.
  package var maxSnapshotBytes: UInt64 = 1 << 30
  package var snapshotStateDivisor: UInt64 = 4
  /// A snapshot is triggered when the number of entries applied since the last one reaches this
  /// value or the number of records in the store, whichever is greater.
  package var minSnapshotEntries: UInt64 = 200_000
  /// The minimum growth of the log files that triggers a snapshot. Includes padding: small entries
  /// written one at a time take 4 KiB each.
  package var minSnapshotDiskBytes: UInt64 = 256 << 20
  /// How long the node must be idle before it takes a snapshot early. The bytes applied since the
  /// last snapshot must also reach both `minIdleBytes` and the store size divided by
  /// `idleStateDivisor`. Such snapshots therefore write at most eight bytes per applied byte.
  package var idleTime = TimeSpan.seconds(2)
  /// The number of client calls after which the node counts as busy and postpones its idle
  /// snapshot, which would compete with reads for CPU.
  package var idleCalls = 2000
  package var minIdleBytes: UInt64 = 16 << 20
  package var idleStateDivisor: UInt64 = 8
  /// A stopping node writes a snapshot if it has applied at least this many bytes of commands since
  /// the last snapshot. A smaller amount can be replayed within 0.1 s at the next start.
  package var minShutdownSnapshotBytes: UInt64 = 16 << 20
  /// Maximum size of a snapshot chunk in bytes. Sending 256 KiB takes 2 ms at 1 Gbit/s.
  package var chunkBytes = 256 << 10
  /// The maximum length of a condition's message.
  static let warningBytes = 1000
  /// The maximum number of conditions in a node's status: more than it can have at once.
  static let conditions = 64
  /// How much of the unapplied log a forced pin reads in one step, so that it delays no election.
  static let previewBytes = 1 << 20
  static let previewSkips = 20_000
  /// How often a request for a forced pin continues while no event arrives.
  static let forcedPinStep = TimeSpan.milliseconds(10)
  /// Maximum warnings about other recovery epochs, so that they do not crowd out other warnings.
  static let epochWarnings = 3
  /// The maximum number of other recovery epochs (cluster generations created by disaster recovery)
  /// to remember from incoming connections. Such connections may be unauthenticated.
  static let incomingEpochs = 8
  /// How long an alert about another recovery epoch stays active. Spans several monitoring scrapes.
  static let epochAlert = TimeSpan.seconds(60)
  /// Followers that commit within this time are clearly faster than a stalled leader.
  static let fastCommitThreshold = TimeSpan.seconds(1)
  /// How long a stopping node waits for the others to commit without it. At two seconds per sync,
  /// a follower needs eight to finish a sync, save a term and store an entry.
  static let succession = TimeSpan.seconds(10)
  /// The messages that may wait for a hard state write. Raft repeats those that are dropped.
  static let heldMessages = 1024
  /// How often a node probes its links, reports to its peers and judges itself.
  static let healthRound = TimeSpan.seconds(1)
  static let diskProbeRounds = 2
  /// How long the status mentions rewritten files: long enough for an alert to fire and be read.
  static let fileLossWarningDuration = TimeSpan.seconds(3600)
  /// How long the log must be idle before its end is recorded on disk. A later batch proves that
  /// the earlier ones were synced, so a node that writes more often needs no such record.
  static let idleLog = TimeSpan.seconds(1)
  /// The rounds after which a disk probe counts as hung: 2 s each for its write, sync and read.
  static let hungProbeRounds = 8
  /// The rounds without a report, or without a reply, after which either counts as missing.
  static let silentRounds = 4
  /// A measurement is slow if it exceeds this multiple of the best one by the margin that follows.
  /// The margins cover a healthy hard disk, a few time slices, and links between nearby sites.
  static let slowFactor: UInt64 = 3
  static let slowSync = TimeSpan.milliseconds(25)
  static let slowScheduling = TimeSpan.milliseconds(5)
  static let slowRoundTrip = TimeSpan.milliseconds(10)
  /// A link is lossy if it has lost this percentage in four of the last `lossSeconds`.
  static let lossPercent: UInt64 = 2
  static let lossSeconds = 15
  /// The mean delay of a round trip at 10 % loss, with TCP's least retransmission timeout.
  static let lossSlowdown = TimeSpan.milliseconds(40)
  /// Leadership passes through a witness only to a voter that lacks at most this much. Nobody holds
  /// the VIP while that voter catches up, which is worse than slow writes if it takes long.
  static let relayedCatchUpBytes = 16 << 20
  /// Stands for the delay of a disk, link or node that has failed.
  static let failureSlowdown = TimeSpan.seconds(60)
  /// For how many rounds a node must be slow until it is avoided, and until it hands over.
  static let avoidanceRounds = 5
  static let handoverRounds = 10
  /// How long a slow node stays avoided after it recovers. Doubles each time it is slow again.
  static let probation = TimeSpan.seconds(30)
  static let longestProbation = TimeSpan.seconds(3600)
  /// The handovers that a slow leader attempts before it resigns instead.
  static let handoverAttemptsBeforeResigning: UInt64 = 2
  /// The maximum timeout that a call may specify.
  package var timeoutMilliseconds: UInt32 = 120_000

  package init() {}
}
