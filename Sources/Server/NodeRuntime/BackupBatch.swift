package import KeyValueStore
package import RaftTypes

/// What a node hands to its backup threads at a time.
package struct BackupBatch: Sendable {
  /// Applied since the last batch.
  let entries: [Entry]
  /// The state that they have led to.
  let end: SnapshotDescriptor
  let view: StoreView
  /// Every write that was committed before this time is in that state; nil: unknown.
  let confirmed: LogTime?
  /// Whether a second copy of the state fits into memory, so that a snapshot can be decoded.
  let canDecode: Bool
  /// In seconds since 1970.
  let now: UInt64

  /// The machine's date.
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
