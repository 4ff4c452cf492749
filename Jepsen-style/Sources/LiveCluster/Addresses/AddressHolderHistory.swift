/// Records which host replied to each of the observer's pings for one address.
struct AddressHolderHistory: Sendable {
  /// A period in which one host replied to every ping. Times are `BootClock` nanoseconds.
  private struct HolderPeriod {
    let host: Int
    let first: UInt64
    var last: UInt64
    var sweep: UInt64
  }

  private var intervals: [HolderPeriod] = []
  /// Two hosts that replied to the same ping and thus held the address at once. Empty if that never
  /// happened.
  private(set) var conflictingHosts: [Int] = []

  mutating func recordReply(by host: Int, sweep: UInt64, sent: UInt64) {
    if let last = intervals.last, sweep <= last.sweep {
      let other = intervals.last { $0.host != host && ($0.first...$0.last).contains(sent) }
      if let other { conflictingHosts = [other.host, host] }
    } else if let last = intervals.last, last.host == host, last.sweep + 1 == sweep {
      intervals[intervals.count - 1] = HolderPeriod(
        host: host, first: last.first, last: sent, sweep: sweep)
    } else {
      intervals.append(HolderPeriod(host: host, first: sent, last: sent, sweep: sweep))
    }
  }

  /// Returns the host that replied for this address in any of the last three rounds of pings, or
  /// nil if none did. `sweep` is the number of the current round.
  func holder(at sweep: UInt64) -> Int? {
    intervals.last.flatMap { $0.sweep + 2 >= sweep ? $0.host : nil }
  }

  /// The time since which the latest holder has replied to every ping.
  var heldSince: UInt64 { intervals.last?.first ?? 0 }

  /// Returns the total downtime after `since`, in nanoseconds. Each outage is measured from the
  /// last answered ping before it to the first answered ping after it.
  func downtime(since: UInt64) -> UInt64 {
    zip(intervals, intervals.dropFirst()).filter { $1.first > since }
      .reduce(0) { $0 + $1.1.first - $1.0.last }
  }
}
