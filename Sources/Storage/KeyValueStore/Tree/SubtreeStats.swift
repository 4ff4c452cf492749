/// The number of records in a subtree and the total size of their keys and values.
///
/// A branch stores one per child, so any range can be measured in logarithmic time.
struct SubtreeStats: Equatable {
  var records = 0
  var bytes = 0
  /// An upper bound on the records' mod revisions. The `-` operator leaves it unchanged, as it does
  /// `minCreateRevision`.
  var maxRevision: UInt64 = 0
  /// A lower bound on the records' create revisions, used to find a lock's oldest key (its holder).
  var minCreateRevision = UInt64.max

  static func + (a: SubtreeStats, b: SubtreeStats) -> SubtreeStats {
    SubtreeStats(
      records: a.records + b.records, bytes: a.bytes + b.bytes,
      maxRevision: max(a.maxRevision, b.maxRevision),
      minCreateRevision: min(a.minCreateRevision, b.minCreateRevision))
  }

  static func - (a: SubtreeStats, b: SubtreeStats) -> SubtreeStats {
    SubtreeStats(
      records: a.records - b.records, bytes: a.bytes - b.bytes, maxRevision: a.maxRevision,
      minCreateRevision: a.minCreateRevision)
  }

  static func += (a: inout SubtreeStats, b: SubtreeStats) { a = a + b }
}
