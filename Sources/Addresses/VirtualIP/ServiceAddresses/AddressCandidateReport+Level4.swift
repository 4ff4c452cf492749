internal import ClientProtocol
internal import Determinism
internal import NetworkTypes

// Below feature level 5, a report has no `isLeaving`, so a stopping node reports bad health.
extension AddressCandidateReport {
  /// An older leader recalls a failing holder only if it has a successor, and assigns nothing to a
  /// node that is unable.
  mutating func encodeLeavingAsHealth(isAssigned: (IPAddress) -> Bool) {
    for (address, found) in health where found.state == .healthy {
      health[address] = ServiceHealth(
        isAssigned(address) ? .failing : .unable, ReleasedRemarks.leaving)
    }
  }

  /// Reverses `encodeLeavingAsHealth`, so that the stop does not count as a failure.
  func decodingLeaving() -> Self {
    guard appliedIndex == nil else { return self }
    var report = self
    for (address, found) in health where ReleasedRemarks.isLeaving(found) {
      (report.isLeaving, report.health[address]) = (true, ServiceHealth(.healthy))
    }
    return report
  }
}
