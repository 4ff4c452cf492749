/// How many records a part of a tree has, and the bytes of their keys and values.
///
/// Every branch keeps one for each child, so that any range is counted and weighed in one descent.
struct Tally: Equatable {
  var records = 0
  var bytes = 0
  /// None of them was written at a later revision; some that have left may have been.
  var newest: UInt64 = 0

  static func + (a: Tally, b: Tally) -> Tally {
    Tally(
      records: a.records + b.records, bytes: a.bytes + b.bytes, newest: max(a.newest, b.newest))
  }

  static func - (a: Tally, b: Tally) -> Tally {
    Tally(records: a.records - b.records, bytes: a.bytes - b.bytes, newest: a.newest)
  }

  static func += (a: inout Tally, b: Tally) { a = a + b }
}
