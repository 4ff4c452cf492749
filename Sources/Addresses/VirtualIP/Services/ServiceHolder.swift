package import ClientProtocol
package import Determinism
package import NetworkTypes
package import RaftTypes

/// Something to be done about one service address.
package struct ServiceDeed: Hashable, Sendable {
  package let address: IPAddress
  package let action: ServiceAction
}

/// What happened to one service address on this host; holds are named by their number.
package enum ServiceEvent: Hashable, Sendable {
  case claimed(UInt64)
  /// It was not given, or was taken away; nothing of it is left.
  case refused(UInt64)
  /// Nothing here answers for the address any more.
  case released(UInt64)
  /// The process that guards it is gone.
  case guardGone
  /// Whether this node could hold it; nil: not known yet.
  case health(ServiceHealth?)
}

/// A node's part in the service addresses: it holds those that the log gives to it, for as long as
/// the leader allows, and says when it has let go.
///
/// Invariant: nothing is held longer than a sublease after the question was asked that the leader
/// answered last.
package struct ServiceHolder: Hashable, Sendable {
  private let node: NodeID
  private let life: UInt64
  private let times: ServiceTimes
  private var places = SortedMap<IPAddress, ServicePlace>()
  /// Those of the table.
  private var known: [IPAddress] = []
  private var health = SortedMap<IPAddress, ServiceHealth>()
  /// Holds that are over, until the log knows it.
  private var released: [UInt64] = []
  /// For how long beyond a sublease this host might answer, whatever becomes of its processes.
  package var slack = TimeSpan.zero
  /// When the question under way was asked.
  private var asked: Instant?
  private var askAt = Instant(nanoseconds: 0)
  /// When the host is to do something although nothing happens.
  private var tendAt = Instant(nanoseconds: 0)

  package init(node: NodeID, life: UInt64, _ times: ServiceTimes) {
    self.node = node
    self.life = life
    self.times = times
  }

  /// - Parameter hasLeader: whether there is anybody to ask.
  package func nextDeadline(hasLeader: Bool) -> Instant {
    guard !places.isEmpty else { return .distantFuture }
    return min(tendAt, hasLeader && asked == nil ? askAt : .distantFuture)
  }

  /// Whether it has nothing to do with any address.
  package var isIdle: Bool { places.isEmpty }
  package var held: [IPAddress] { places.filter { $1.isHolding }.map(\.0) }

  // MARK: What the log says

  /// Follows the table: wants what is this node's, lets go of the rest.
  package mutating func follow(_ entries: [ServiceEntry], at now: Instant) {
    tendAt = now
    let numbers = entries.compactMap { $0.hold?.number }
    released.removeAll { !numbers.contains($0) }
    for entry in entries {
      var place = places[entry.service.address] ?? ServicePlace()
      place.belongs(to: entry.isLeaving ? nil : own(entry.hold))
      places[entry.service.address] = place
    }
    known = entries.map(\.service.address)
    for address in places.keys where !known.contains(address) {
      _ = places.update(address) { $0.belongs(to: nil) }
      health[address] = nil
    }
    askSoon(at: now)
  }

  private func own(_ hold: ServiceHold?) -> UInt64? {
    guard let hold, hold.node == node, hold.life == life, !hold.isRecalled else { return nil }
    return hold.number
  }

  // MARK: What the leader says

  /// The question that is due, if one is.
  package mutating func ask(at now: Instant) -> CandidateReport? {
    guard asked == nil, now >= askAt, !places.isEmpty else { return nil }
    asked = now
    askAt = now + times.interval
    var report = CandidateReport(life: life, linger: times.sublease + slack)
    report.released = released
    report.health = health
    return report
  }

  /// There is news for the leader, or a new leader.
  package mutating func askSoon(at now: Instant) { askAt = min(askAt, now) }

  /// The answer to the question under way; nil: it failed.
  package mutating func answered(_ allowed: [UInt64]?, at now: Instant) {
    guard let asked else { return }
    self.asked = nil
    guard let allowed else {
      askAt = now + times.interval / 4
      return
    }
    guard !allowed.isEmpty else { return }
    tendAt = now
    let until = asked + times.sublease
    places.updateAll { for number in allowed { $1.allowed(number, until: until) } }
  }

  // MARK: What the host says

  /// Takes what the host said about an address.
  package mutating func happened(_ event: ServiceEvent, to address: IPAddress, at now: Instant) {
    tendAt = now
    switch event {
    case .claimed(let hold): _ = places.update(address) { $0.claimed(hold) }
    case .refused(let hold): _ = places.update(address) { $0.refused(hold, at: now) }
    case .released(let hold): _ = places.update(address) { $0.released(hold) }
    case .guardGone: _ = places.update(address) { $0.guardGone(slack: slack) }
    case .health(let found):
      guard health[address] != found, places[address] != nil else { return }
      health[address] = found
      askSoon(at: now)
    }
  }

  /// What the host is to do now.
  package mutating func tend(at now: Instant) -> [ServiceDeed] {
    guard now >= tendAt else { return [] }
    var deeds: [ServiceDeed] = []
    for address in places.keys {
      let action = places.update(address) { $0.tend(at: now, span: times.sublease) }
      if let action = action ?? nil { deeds.append(ServiceDeed(address: address, action: action)) }
      let over = places.update(address) { $0.takeOver() } ?? []
      guard !over.isEmpty else { continue }
      released += over
      askSoon(at: now)
    }
    if places.count > known.count { places.removeAll { $1.isIdle && !known.contains($0) } }
    tendAt = places.values.reduce(.distantFuture) { min($0, $1.nextDeadline(after: now)) }
    return deeds
  }
}
