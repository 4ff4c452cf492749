internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// The highest numbers that others may remember. A lock's fencing token is a revision, and that of
/// `vip.command` is a term.
struct IssuedNumbers {
  struct Maxima {
    var revision: UInt64 = 0
    var term = Term.zero
    var tokens = SortedMap<IPAddress, UInt64>()
    var time = LogTime.zero
  }

  /// Of the earlier eras. This era must issue higher ones.
  private(set) var floor = Maxima()
  /// Of all eras, including this one.
  var highest = Maxima()
  /// No entry after this index comes from an earlier era.
  private(set) var inheritedEnd = LogIndex.zero
  /// The tokens that this era has inherited or checked.
  var knownTokens: [(address: IPAddress, token: UInt64)] = []
  private(set) var isAfterRollback = false

  mutating func beginEra(after index: LogIndex, byRollback: Bool) {
    (floor, inheritedEnd, knownTokens, isAfterRollback) = (highest, index, [], byRollback)
  }
}
