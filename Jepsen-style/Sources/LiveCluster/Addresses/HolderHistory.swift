/// Which host answered which of the observer's pings for one address.
struct HolderHistory: Sendable {
  /// One host has answered every ping from `first` to `last`, in nanoseconds of `BootClock`.
  private struct Tenure {
    let host: Int
    let first: UInt64
    var last: UInt64
    var sweep: UInt64
  }

  private var tenures: [Tenure] = []
  /// Two hosts that answered the same ping.
  private(set) var rivals: [Int] = []

  mutating func answered(by host: Int, sweep: UInt64, sent: UInt64) {
    if let last = tenures.last, sweep <= last.sweep {
      let other = tenures.last { $0.host != host && ($0.first...$0.last).contains(sent) }
      if let other { rivals = [other.host, host] }
    } else if let last = tenures.last, last.host == host, last.sweep + 1 == sweep {
      tenures[tenures.count - 1] = Tenure(host: host, first: last.first, last: sent, sweep: sweep)
    } else {
      tenures.append(Tenure(host: host, first: sent, last: sent, sweep: sweep))
    }
  }

  /// The host that has answered one of the last three sweeps.
  func holder(at sweep: UInt64) -> Int? {
    tenures.last.flatMap { $0.sweep + 2 >= sweep ? $0.host : nil }
  }

  /// Since when the last holder has answered without a break.
  var arrival: UInt64 { tenures.last?.first ?? 0 }

  /// For how long the address went unanswered since then, counted from answer to answer.
  func silence(since: UInt64) -> UInt64 {
    zip(tenures, tenures.dropFirst()).filter { $1.first > since }
      .reduce(0) { $0 + $1.1.first - $1.0.last }
  }
}
