/// The number of records in a subtree and the total size of their keys and values.
///
/// A branch stores one per child, so any range can be measured in logarithmic time.
struct SubtreeStats: Equatable {
  var records = 0
  var bytes = 0
  /// An upper bound on the records' mod revisions. It is not lowered when records are removed.
  var maxRevision: UInt64 = 0

  static func + (a: SubtreeStats, b: SubtreeStats) -> SubtreeStats {
    SubtreeStats(
      records: a.records + b.records, bytes: a.bytes + b.bytes,
      maxRevision: max(a.maxRevision, b.maxRevision))
  }

  static func - (a: SubtreeStats, b: SubtreeStats) -> SubtreeStats {
    SubtreeStats(
      records: a.records - b.records, bytes: a.bytes - b.bytes, maxRevision: a.maxRevision)
  }

  static func += (a: inout SubtreeStats, b: SubtreeStats) { a = a + b }
}
