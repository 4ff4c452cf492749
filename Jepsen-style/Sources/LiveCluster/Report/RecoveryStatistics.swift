internal import Exemptions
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
  /// The number of failed or slow requests, by error code or "slow".
  package private(set) var failureCounts: [String: Int] = [:]
  /// The clients that started requests and completed none in time. A blocked client sends so few
  /// requests that the percentage does not reveal it.
  package private(set) var unservedClients: Set<HistoryProcess> = []

  /// Evaluates the operations that started after the last fault was healed. `end` is that time, in
  /// nanoseconds since the start of the test run.
  package init(_ history: History, after end: UInt64) {
    var servedClients: Set<HistoryProcess> = []
    for operation in history.operations {
      guard let startTime = operation.invokedAt, startTime >= end else { continue }
      requests += 1
      let gotResponse =
        operation.outcome == .ok
        || operation.outcome == .failed && operation.error == WorkloadClient.contended
      if gotResponse, let ended = operation.completedAt, ended - startTime <= Limits.responseTime {
        completedInTime += 1
        servedClients.insert(operation.process)
      } else {
        lastUnanswered = max(lastUnanswered ?? 0, startTime - end)
        failureCounts[gotResponse ? "slow" : operation.error ?? "slow", default: 0] += 1
        unservedClients.insert(operation.process)
      }
    }
    unservedClients.subtract(servedClients)
  }

  /// Rounded down to a tenth, so that a run just below the limit is not printed as meeting it.
  package var successPercent: Double {
    requests == 0 ? 0 : Double(1000 * completedInTime / requests) / 10
  }

  /// Whether enough requests succeeded, and some of every client. False without requests.
  package var isRecovered: Bool {
    // Not `limit(in:)`, whose rounding would excuse a request in the smallest sample.
    let ceiling = LiveExemption.lateRequestAfterFaults.ceiling
    return requests > 0 && unservedClients.isEmpty
      && (requests - completedInTime) * ceiling.opportunities <= requests * ceiling.count
  }
}
