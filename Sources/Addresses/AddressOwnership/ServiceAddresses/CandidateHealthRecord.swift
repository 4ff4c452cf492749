internal import ClientProtocol
internal import Determinism
internal import NetworkTypes

/// A node's latest report to this leader.
struct CandidateHealthRecord: Hashable, Sendable {
  private(set) var report: AddressCandidateReport
  private(set) var at: Instant
  private(set) var healthySince = SortedMap<IPAddress, Instant>()
  /// When the report stops being evidence. A lost connection brings this forward.
  var staleAt = Instant(nanoseconds: 0)

  /// Creates a record that is stale until its first `update`.
  init(_ report: AddressCandidateReport, at now: Instant) {
    self.report = report
    at = now
  }

  func isFresh(at now: Instant) -> Bool { now < staleAt }

  /// - Returns: whether the new report can change a placement. Remarks cannot.
  mutating func update(_ new: AddressCandidateReport, at now: Instant, timeout: TimeSpan) -> Bool {
    let isContinuous = isFresh(at: now) && new.runID == report.runID
    let isSame =
      isContinuous && new.released == report.released && new.isLeaving == report.isLeaving
      && new.pins == report.pins && new.views == report.views
      && new.health.elementsEqual(report.health) {
        $0.0 == $1.0 && $0.1.state == $1.1.state && $0.1.blocksTakeover == $1.1.blocksTakeover
          && $0.1.servedPorts == $1.1.servedPorts
      }
    (report, at, staleAt) = (new, now, now + timeout)
    guard !isSame else { return false }
    let before = isContinuous ? healthySince : SortedMap()
    healthySince = SortedMap()
    for (address, health) in new.health where health.state == .healthy {
      healthySince[address] = before[address] ?? now
    }
    return true
  }

  func state(for address: IPAddress, at now: Instant) -> ServiceHealth.State {
    isFresh(at: now) ? report.health[address]?.state ?? .unknown : .unknown
  }
}
