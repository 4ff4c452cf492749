package import RaftTypes

/// A log suffix that contained a corrupt entry and was truncated instead of repaired.
package struct DiscardedEntries: Hashable, Sendable {
  package enum Reason: Hashable, Sendable {
    /// The first entry was in the last write before a crash, and no voter has it intact.
    case torn
    /// A majority never stored the first entry.
    case denied
    /// The leader has other entries at these indexes.
    case replaced
  }

  package let first: LogPosition
  package let last: LogPosition
  package let reason: Reason
}
