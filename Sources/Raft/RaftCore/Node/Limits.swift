internal import Determinism

/// Resource limits of the Raft core.
public struct Limits: Hashable, Sendable {
  /// Maximum entry bytes in one `Append`. Sending 1 MiB takes 8 ms at 1 Gbit/s, less than the
  /// shortest preset heartbeat interval, so a heartbeat queued after the append still arrives in
  /// time (dissertation §10.2.2).
  public var appendBytes = 1 << 20
  /// Maximum entry bytes sent to one follower per event-loop iteration. Sending a full 8 MiB window
  /// at once blocks the leader's loop for 20 to 50 ms.
  public var turnBytes = 1 << 20
  /// The maximum bytes of already committed entries sent to a lagging follower per event-loop
  /// iteration. The limit rises to twice the bytes appended in that iteration if that is more. It
  /// is small because catch-up traffic delays other requests on both nodes: with a limit of 256
  /// KiB, the p99 latency of puts at half load is 31 ms.
  public var turnBytesBehind = 32 << 10
  /// Maximum unacknowledged appends per follower. Enough for a round trip that spans several group
  /// commits on each node.
  public var appendsInFlight = 64
  /// Maximum unacknowledged entry bytes per follower. Bounds the buffer memory that a stalled
  /// follower can consume.
  public var bytesInFlight = 8 << 20
  /// Maximum bytes of uncommitted entries on the leader. Further proposals are rejected as
  /// `overloaded`.
  public var uncommittedBytes = 64 << 20
  /// Bytes beyond `uncommittedBytes` that only small proposals may use, so that a flood of large
  /// ones does not make lease renewals and locks fail.
  package var smallProposalReserveBytes = 0
  static let smallProposalBytes = 4 << 10
  /// Maximum bytes of entries retained before the latest snapshot, so that a slightly lagging
  /// follower can catch up from the log.
  public var tailBytes = 16 << 20
  /// Maximum bytes of entries cached in memory once they are applied and durable. Several times
  /// `bytesInFlight`, so that a slightly slow follower causes no disk reads.
  public var bodyBytes = 32 << 20
  /// Maximum entry bytes read from the log files in one request. Half of `bytesInFlight`.
  public var readBackBytes = 4 << 20
  /// The maximum number of entries read from the log files in one request. It is limited because a
  /// single call to `RaftNode.step` processes all of them.
  public var readBackEntries = 4096
  /// During a snapshot transfer, the leader postpones compaction so that the follower does not need
  /// a second snapshot. It compacts anyway once the log exceeds this many bytes.
  public var pinnedBytes = 256 << 20
  /// Maximum linearizable reads waiting for a heartbeat round. Further reads are rejected as
  /// `overloaded`.
  public var pendingReads = 65_536
  /// Maximum proposals queued during a leadership transfer. Enough for one election timeout at full
  /// load.
  public var parkedProposals = 65_536

  /// Each call to `RaftNode.step` frees at most this many compacted entries, and evicts at most
  /// this many entries from memory. The freeing and the eviction take about 100 µs each. Even on an
  /// idle node, heartbeats cause enough calls to free 20,000 entries per second.
  static let maxEntriesFreedPerStep = 1024

  /// The longest sync that elections and leadership transfers allow for. Writes pause during both,
  /// so their deadlines must stay bounded.
  static let maxExpectedSyncTime = TimeSpan.seconds(2)
  /// How long a leader may commit nothing before it looks for a failed disk. An entry can wait for
  /// two of the slowest syncs: the one in progress, and its own.
  static let commitStallTimeout = TimeSpan.seconds(5)
  /// How long a resigned leader refrains from campaigning. The other voters may need four times
  /// `maxExpectedSyncTime` to elect a successor.
  static let resignation = TimeSpan.seconds(10)

  public init() {}
}
