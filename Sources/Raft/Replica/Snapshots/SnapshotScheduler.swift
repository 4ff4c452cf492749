internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// Decides when the leader proposes a snapshot mark (the log entry at which every node takes a
/// snapshot), and tracks the resulting writes.
struct SnapshotScheduler: Sendable {
  /// The request ID used to propose `snapshotMark` entries. Client request IDs start at 2^32.
  static let requestID: RequestID = 1

  /// Command bytes and entries applied since the last `snapshotMark` log entry.
  private(set) var bytes: UInt64 = 0
  private(set) var entries: UInt64 = 0
  // `lastActivity` is when the node last counted as busy. `calls` counts the client requests since
  // that time.
  private var lastActivity = Instant(nanoseconds: 0)
  private var calls = 0
  /// Whether this leader has proposed a `snapshotMark` entry that is not yet applied.
  private(set) var isProposed = false
  /// The state checksum at the latest applied `snapshotMark` entry.
  private(set) var newest: StateChecksum?
  /// The snapshot that is being written.
  var writing: LogPosition?
  /// The snapshot to write once the current write finishes.
  private(set) var waiting: (snapshot: SnapshotDescriptor, view: StoreView)?
  /// The position of the snapshot being written, if it must be discarded because this node's store
  /// has since been found to differ from the cluster's.
  private(set) var invalidated: LogPosition?
  /// The size of the log files after the last snapshot, from which growth is measured.
  private(set) var diskBytes: UInt64 = 0

  mutating func recordCommand(_ size: Int, at now: Instant) {
    bytes += UInt64(size)
    entries += 1
    recordActivity(at: now)
  }

  /// Counts a client request. Each time the count reaches `Limits.idleCalls`, the node is
  /// considered busy, which postpones the early snapshot that it takes when idle.
  mutating func recordCall(at now: Instant, _ limits: Limits) {
    calls += 1
    if calls >= limits.idleCalls { recordActivity(at: now) }
  }

  private mutating func recordActivity(at now: Instant) {
    lastActivity = now
    calls = 0
  }

  /// Invalidates the in-progress and queued snapshots, because the state has diverged.
  mutating func invalidate() {
    invalidated = writing
    waiting = nil
  }

  mutating func enqueue(_ snapshot: SnapshotDescriptor, _ view: StoreView) {
    waiting = (snapshot, view)
  }

  mutating func takeWaiting() -> (snapshot: SnapshotDescriptor, view: StoreView)? {
    defer { waiting = nil }
    return waiting
  }

  /// Records that the snapshot write has finished.
  /// - Returns: False if the snapshot was invalidated in the meantime.
  mutating func wasWritten(_ position: LogPosition) -> Bool {
    defer { (writing, invalidated) = (nil, nil) }
    return invalidated != position
  }

  mutating func wasProposed() { isProposed = true }
  mutating func wasRejected(at now: Instant) {
    isProposed = false
    recordActivity(at: now)
  }
  mutating func wasAppended() { isProposed = true }
  /// Forgets the proposed `snapshotMark` entry, because the next leader may overwrite it without
  /// notice.
  mutating func leadershipEnded() { isProposed = false }

  mutating func reached(_ checksum: StateChecksum, diskBytes: UInt64) {
    newest = checksum
    self.diskBytes = diskBytes
    bytes = 0
    entries = 0
    isProposed = false
  }

  /// Lowers the baseline for log growth when compaction shrinks the log files.
  mutating func update(diskBytes: UInt64) { self.diskBytes = min(self.diskBytes, diskBytes) }

  /// Whether a snapshot is due. The thresholds keep snapshot I/O proportional to client writes
  /// (dissertation §5.1.2).
  func isDue(_ state: StoreStatistics, diskBytes: UInt64, _ limits: Limits) -> Bool {
    let stateBytes = UInt64(state.keyValueBytes + state.historyBytes)
    let maxBytes = max(limits.maxSnapshotBytes, stateBytes / limits.snapshotStateDivisor)
    let threshold = min(max(stateBytes, limits.minSnapshotBytes), maxBytes)
    let records = UInt64(state.keys + state.historyRecords)
    let diskGrowth = diskBytes > self.diskBytes ? diskBytes - self.diskBytes : 0
    return bytes >= threshold || diskGrowth >= max(threshold, limits.minSnapshotDiskBytes)
      || entries >= max(records, limits.minSnapshotEntries)
  }

  /// Returns the time at which the node should take an early snapshot if it stays idle. This frees
  /// log memory and shortens the next startup.
  ///
  /// Returns nil if a snapshot is in progress or too little has been applied since the last one.
  /// The applied bytes must reach an eighth of the store's size, so that bursty workloads cause at
  /// most eightfold write amplification.
  func idleDeadline(
    _ state: @autoclosure () -> StoreStatistics, _ limits: Limits
  ) -> Instant? {
    guard bytes >= limits.minIdleBytes, !isProposed, writing == nil else { return nil }
    let state = state()
    let part = UInt64(state.keyValueBytes + state.historyBytes) / limits.idleStateDivisor
    return bytes >= part ? lastActivity + limits.idleTime : nil
  }
}
