import Determinism
import NetworkTypes

/// The addresses that this host has held, and to which a client's stale neighbor entry may still
/// lead. They keep a basic fence (see `AddressRules.isFullFence`), or another program's DNAT could
/// serve that client.
struct FormerHolds {
  private struct Record {
    /// The period for which another host has used the address without a long gap, by ARP or NDP.
    var claims: ClosedRange<Instant>?
    var hadChannelAt: Instant
  }

  private var records = SortedMap<IPAddress, Record>()

  func contains(_ address: IPAddress) -> Bool { records[address] != nil }

  mutating func insert(_ address: IPAddress, at now: Instant) {
    records[address] = Record(hadChannelAt: now)
  }

  /// Records an ARP or NDP frame that shows another host using `address`. Once such frames have
  /// arrived for long enough, forgets the address and returns true: its fence can be removed.
  mutating func recordClaim(of address: IPAddress, at now: Instant) -> Bool {
    guard let record = records[address] else { return false }
    let recent = record.claims.flatMap {
      now < $0.upperBound + Limits.maxForeignAnnouncementGap ? $0 : nil
    }
    let first = recent?.lowerBound ?? now
    records[address]?.claims = first...now
    guard now >= first + Limits.formerHolderFenceDuration else { return false }
    records[address] = nil
    return true
  }

  /// Forgets deleted addresses. A channel is also missing for a moment when kvnode restarts.
  mutating func retain(where hasChannel: (IPAddress) -> Bool, at now: Instant) {
    records.updateAll { if hasChannel($0) { $1.hadChannelAt = now } }
    records.removeAll { now >= $1.hadChannelAt + Limits.formerHolderFenceDuration }
  }
}
