package import RaftTypes

/// The end of a log, which was given up although it contains a corrupt entry.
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
