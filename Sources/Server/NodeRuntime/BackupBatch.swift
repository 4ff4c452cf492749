package import KeyValueStore
package import RaftTypes

/// Newly applied entries and the resulting state, passed to the backup threads.
package struct BackupBatch: Sendable {
  /// The entries applied since the last batch.
  let entries: [Entry]
  /// Describes the state after applying `entries`.
  let end: SnapshotDescriptor
  let view: StoreView
  /// A time such that `view` is known to contain every write committed before it. Nil if no such
  /// time is known.
  let confirmed: LogTime?
  /// Whether a second copy of the state fits into memory, so that a snapshot can be decoded.
  let canDecode: Bool
  /// The time at which the batch was created, in Unix seconds.
  let now: UInt64

  package static var wallClock: LogTime { BootClock.logTime() }

  package init(
    _ entries: [Entry], _ end: SnapshotDescriptor, _ view: StoreView, confirmed: LogTime?,
    canDecode: Bool, now: LogTime = wallClock
  ) {
    self.entries = entries
    self.end = end
    self.view = view
    self.confirmed = confirmed
    self.canDecode = canDecode
    self.now = now.milliseconds / 1000
  }
}
