import Determinism

/// Keeps a recent, consistent copy of the other programs' rules.
final class FirewallMonitor {
  /// Nil before the first consistent scan, and after an error.
  private(set) var ruleset: FirewallRuleset?
  /// Changes whenever `ruleset` does.
  private(set) var digest: Int?
  private let reader: NFTablesReader
  private var budget = CPUBudget(perCall: Limits.Firewall.scanTimePerCall)
  private var scan: FirewallScan?
  private var nextScan = Instant(nanoseconds: 0)
  private var unconfirmedDigest: Int?
  private var oversized: Set<FirewallScan.Object> = []

  init(_ socket: NFTablesSocket) { reader = NFTablesReader(socket) }

  func update(at now: Instant) throws(NetworkError) {
    guard scan != nil || now >= nextScan else { return }
    do {
      try budget.run(at: now) { () throws(NetworkError) in try step(at: now) }
    } catch {
      (scan, ruleset, digest, nextScan) = (nil, nil, nil, now)
      throw error
    }
  }

  /// Returns whether there is more to do.
  private func step(at now: Instant) throws(NetworkError) -> Bool {
    guard let current = scan else {
      scan = try FirewallScan(reader, skipping: oversized)
      nextScan = now + Limits.Firewall.scanInterval
      return true
    }
    try current.step()
    guard current.isFinished else { return true }
    (scan, oversized) = (nil, current.oversized)
    // A scan that overlaps a transaction may mix two rulesets. It needs a second that agrees.
    if try current.isAtomic() || [digest, unconfirmedDigest].contains(current.digest) {
      (ruleset, digest, unconfirmedDigest) = (current.ruleset, current.digest, nil)
      return false
    }
    // The ruleset changed during two scans in a row, so assume that it blocks nothing.
    guard unconfirmedDigest == nil else {
      (ruleset, digest, unconfirmedDigest) = (FirewallRuleset(), nil, current.digest)
      return false
    }
    (unconfirmedDigest, nextScan) = (current.digest, now)
    return true
  }
}
