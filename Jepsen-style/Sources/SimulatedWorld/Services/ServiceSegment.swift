internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import VirtualIP

/// Who would answer for each service address: every host's kernel decides alone until when,
/// whatever becomes of its processes.
struct ServiceSegment {
  private struct Answer {
    let hold: UInt64
    var until: Instant
    /// Its guard is gone: it is about to end.
    var isOrphan = false
  }

  // By place.
  private var answers: [SortedMap<IPAddress, Answer>]
  private(set) var moves = 0

  init(places: Int) { answers = Array(repeating: SortedMap(), count: places) }

  func holders(of address: IPAddress, at now: Instant) -> [Int] {
    answers.indices.filter { (answers[$0][address]?.until ?? now) > now }
  }

  /// The holds for which `place` answers.
  func holds(of place: Int, at now: Instant) -> [UInt64] {
    answers[place].values.filter { $0.until > now }.map(\.hold)
  }

  mutating func open(_ address: IPAddress, _ place: Int, _ hold: UInt64, until: Instant) {
    answers[place][address] = Answer(hold: hold, until: until)
    moves += 1
  }

  /// `place` goes on answering, if it does for this hold.
  mutating func renew(_ address: IPAddress, _ place: Int, _ hold: UInt64, until: Instant) {
    guard answers[place][address]?.hold == hold else { return }
    _ = answers[place].update(address) { $0 = Answer(hold: hold, until: max($0.until, until)) }
  }

  /// What `place` answers for ends by then at the latest.
  mutating func endAll(_ place: Int, by end: Instant) {
    answers[place].updateAll { $1.until = min($1.until, end) }
  }

  mutating func orphanAll(_ place: Int) { answers[place].updateAll { $1.isOrphan = true } }

  func isOrphan(_ address: IPAddress, at now: Instant) -> Bool {
    holders(of: address, at: now).contains { answers[$0][address]?.isOrphan == true }
  }

  mutating func shut(_ address: IPAddress, _ place: Int) { answers[place].remove(address) }
  mutating func shutAll(_ place: Int) { answers[place] = SortedMap() }
}

/// One host's guard of service addresses: it does one thing after the other.
struct SimulatedGuard {
  /// Grows with every start, so that what an earlier one was asked is not done.
  var life = 0
  var busyUntil = Instant(nanoseconds: 0)
  /// What is ill on this host.
  var ill: [IPAddress] = []
  var holds = SortedMap<IPAddress, HostHold>()
  /// Addresses whose last hook on this host was that of a claim.
  var hooked: [IPAddress] = []
  /// The table as this host knows it.
  var definitions = SortedMap<IPAddress, ServiceAddress>()
  /// The addresses that each hold has put on this host.
  var claimed = SortedMap<IPAddress, [IPAddress]>()
  var isUnitStopping = false
  var hook = SimulatedHook()
}
