/// Resource limits of the Raft core.
public struct Limits: Hashable, Sendable {
  /// Entry bytes in one Append. 1 MiB leaves a 1 Gbit/s link in 8 ms, less than the fastest
  /// profile's heartbeat, so a heartbeat behind a batch is not late (dissertation §10.2.2).
  public var appendBytes = 1 << 20
  /// Maximum entry bytes sent to one follower per event-loop iteration. Sending a full 8 MiB window
  /// at once blocks the leader's loop for 20 to 50 ms.
  public var turnBytes = 1 << 20
  /// Maximum bytes of already committed entries sent to a lagging follower per iteration, or twice
  /// the log's growth in that iteration if greater. Catch-up traffic delays other requests on both
  /// nodes: with 256 KiB, puts at half load have a p99 of 31 ms.
  public var turnBytesBehind = 32 << 10
  /// Appends in flight to one follower: covers a round trip of several group commits on each side.
  public var appendsInFlight = 64
  /// Entry bytes in flight to one follower: what a stalled one can pin in its sockets and queues.
  public var bytesInFlight = 8 << 20
  /// Entry bytes the leader appended but has not committed: beyond it proposals are refused as
  /// overload.
  public var uncommittedBytes = 64 << 20
  /// Entry bytes that stay in the log before the newest snapshot, for followers a little slower
  /// than it.
  public var tailBytes = 16 << 20
  /// Entry bytes that stay in memory after they are applied and durable: several windows of a
  /// follower, so that one that is only slow is not served from the disk.
  public var bodyBytes = 32 << 20
  /// Entry bytes that are read back from the disk at once, for one follower: half of its window.
  public var recallBytes = 4 << 20
  /// Maximum entries per log read, because all of them are processed in one step.
  public var recallEntries = 4096
  /// Entry bytes the leader keeps while a follower receives a snapshot, so that it need not get
  /// another.
  public var pinnedBytes = 256 << 20
  /// Reads that wait for a round: beyond it they are refused as overload.
  public var pendingReads = 65_536
  /// Proposals parked during a leadership transfer: one election timeout at full load.
  public var parkedProposals = 65_536

  /// How many compacted entries are freed, and how many bodies leave memory, at the end of each
  /// step: some 100 µs of work each. The heartbeats of a node at rest alone free 20,000 a second.
  static let freedEachStep = 1024

  public init() {}
}
