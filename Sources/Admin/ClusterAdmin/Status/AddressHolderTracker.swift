package import Determinism
package import NetworkTypes

/// Infers which host holds an IP address from ARP or NDP frames, which must be supplied in arrival
/// order.
///
/// The holder responds to a probe every few milliseconds. A change of MAC address means either a
/// move or two concurrent holders; after a move, the old holder stops responding. Two holders are
/// therefore reported if the previous MAC reappears within `minHoldTime`, or if two MACs respond to
/// the same probe.
package struct AddressHolderTracker: Equatable {
  /// A change in who holds the address, reported as soon as it is detected.
  package enum HolderChangeEvent: Equatable {
    /// A host was seen holding the IP address for the first time.
    case held(by: HardwareAddress, at: Instant)
    /// The holder changed. `silence` is the time from the old holder's last frame to the new
    /// holder's first.
    case moved(from: HardwareAddress, to: HardwareAddress, at: Instant, silence: TimeSpan)
    /// Two holders were seen within this interval. Reported once per overlap.
    case twoHolders(HardwareAddress, HardwareAddress, from: Instant, until: Instant)
    /// At least two consecutive probes got no response. The interval runs from the last frame
    /// before the gap to the first after it.
    case noHolder(from: Instant, until: Instant)
  }

  /// If the IP address is seen at MAC address A, then B, then A again within this time, both hosts
  /// are considered to hold it at once. The address cannot really move twice that quickly.
  let minHoldTime: TimeSpan

  package private(set) var queries = 0
  package private(set) var frames = 0
  package private(set) var moves = 0
  /// The number of periods with two concurrent holders.
  package private(set) var overlaps = 0
  /// When two concurrent holders were last detected.
  private var lastOverlap: Instant?
  /// The duration of each period in which no host held the IP address.
  package private(set) var absences: [TimeSpan] = []
  /// The most recently seen holder. `previous` is the one before it.
  private var current: LastSeenHolder?
  private var previous: LastSeenHolder?
  private var responders: [HardwareAddress] = []
  private var unanswered = 0

  private struct LastSeenHolder: Equatable {
    let holder: HardwareAddress
    var end: Instant
  }

  package init(minHoldTime: TimeSpan = .milliseconds(50)) { self.minHoldTime = minHoldTime }

  mutating func recordProbe() {
    queries += 1
    unanswered += 1
    responders.removeAll(keepingCapacity: true)
  }

  /// Records an ARP or NDP frame in which `holder` states that it has the IP address.
  ///
  /// - Parameter isResponse: whether the frame responds to the latest probe, rather than being a
  ///   broadcast.
  mutating func recordClaim(
    _ holder: HardwareAddress, isResponse: Bool, at now: Instant
  ) -> [HolderChangeEvent] {
    frames += 1
    let missed = unanswered
    unanswered = 0
    var other = isResponse ? responders.first { $0 != holder } : nil
    if isResponse, !responders.contains(holder) { responders.append(holder) }
    guard let last = current else {
      current = LastSeenHolder(holder: holder, end: now)
      return [.held(by: holder, at: now)]
    }
    var observations: [HolderChangeEvent] = []
    if missed > 2 {
      absences.append(now.since(last.end))
      observations.append(.noHolder(from: last.end, until: now))
    }
    guard last.holder != holder else {
      current?.end = now
      return observations
    }
    var begin = last.end
    if let previous, previous.holder == holder, now.since(previous.end) < minHoldTime {
      other = last.holder
      begin = previous.end
    }
    if let other {
      let isNew = lastOverlap.map { now.since($0) >= minHoldTime } ?? true
      lastOverlap = now
      if isNew {
        overlaps += 1
        observations.append(
          .twoHolders(min(other, holder), max(other, holder), from: begin, until: now))
      }
    } else {
      moves += 1
      observations.append(
        .moved(from: last.holder, to: holder, at: now, silence: now.since(last.end)))
    }
    previous = last
    current = LastSeenHolder(holder: holder, end: now)
    return observations
  }

  /// Ends the observation, and reports any ongoing period without a holder.
  mutating func end(at now: Instant) -> [HolderChangeEvent] {
    guard unanswered > 2, let last = current else { return [] }
    absences.append(now.since(last.end))
    unanswered = 0
    return [.noHolder(from: last.end, until: now)]
  }
}
