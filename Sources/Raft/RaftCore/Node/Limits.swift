/// Resource limits of the Raft core.
public struct Limits: Hashable, Sendable {
  /// Maximum entry bytes in one `Append`. Sending 1 MiB takes 8 ms at 1 Gbit/s, less than the
  /// shortest preset heartbeat interval, so a heartbeat queued after the append still arrives in
  /// time (dissertation §10.2.2).
  public var appendBytes = 1 << 20
  /// Maximum entry bytes sent to one follower per event-loop iteration. Sending a full 8 MiB window
  /// at once blocks the leader's loop for 20 to 50 ms.
  public var turnBytes = 1 << 20
  /// Maximum bytes of already committed entries sent to a lagging follower per iteration, or twice
  /// the log's growth in that iteration if greater. Catch-up traffic delays other requests on both
  /// nodes: with 256 KiB, puts at half load have a p99 of 31 ms.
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
  /// Maximum bytes of entries retained before the latest snapshot, so that a slightly lagging
  /// follower can catch up from the log.
  public var tailBytes = 16 << 20
  /// Maximum bytes of entries cached in memory once they are applied and durable. Several times
  /// `bytesInFlight`, so that a slightly slow follower causes no disk reads.
  public var bodyBytes = 32 << 20
  /// Maximum entry bytes read from the log files in one request. Half of `bytesInFlight`.
  public var recallBytes = 4 << 20
  /// Maximum entries per log read, because all of them are processed in one step.
  public var recallEntries = 4096
  /// Maximum log size in bytes up to which the leader postpones compaction during a snapshot
  /// transfer, so that the follower does not need a second snapshot.
  public var pinnedBytes = 256 << 20
  /// Maximum linearizable reads waiting for a heartbeat round. Further reads are rejected as
  /// `overloaded`.
  public var pendingReads = 65_536
  /// Maximum proposals queued during a leadership transfer. Enough for one election timeout at full
  /// load.
  public var parkedProposals = 65_536

  /// Maximum compacted entries freed, and maximum entries evicted from memory, per `RaftNode.step`.
  /// Each task takes about 100 µs. On an idle node, heartbeats alone cause enough steps to free
  /// 20,000 entries per second.
  static let freedEachStep = 1024

  public init() {}
}
