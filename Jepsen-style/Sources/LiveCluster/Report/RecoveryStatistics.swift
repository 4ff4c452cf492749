package import Histories

/// Measures the cluster's availability after all faults were healed.
package struct RecoveryStatistics: Equatable, Sendable {
  /// The number of requests that started after the last fault was healed.
  package private(set) var requests = 0
  /// The number of requests that got a response within `Limits.responseTime`.
  package private(set) var completedInTime = 0
  /// Nanoseconds from the end of the faults to the start of the last failed or slow request, or nil
  /// if there was none.
  package private(set) var lastUnanswered: UInt64?

  /// Evaluates the operations that started after the last fault was healed. `end` is that time, in
  /// nanoseconds since the start of the test run.
  package init(_ history: History, after end: UInt64) {
    for operation in history.operations {
      guard let startTime = operation.invokedAt, startTime >= end else { continue }
      requests += 1
      let gotResponse =
        operation.outcome == .ok
        || operation.outcome == .failed && operation.error == WorkloadClient.contended
      if gotResponse, let ended = operation.completedAt, ended - startTime <= Limits.responseTime {
        completedInTime += 1
      } else {
        lastUnanswered = max(lastUnanswered ?? 0, startTime - end)
      }
    }
  }

  package var successPercent: Double {
    requests == 0 ? 0 : 100 * Double(completedInTime) / Double(requests)
  }

  /// Whether enough requests succeeded. False if there were no requests.
  package var isRecovered: Bool { successPercent >= Limits.minSuccessPercent }
}
