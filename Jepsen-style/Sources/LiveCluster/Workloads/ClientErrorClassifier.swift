package import ClientProtocol
package import Histories

/// Maps client errors to history outcomes, as defined in Jepsen-style/Outcomes.md.
package enum ClientErrorClassifier {
  /// Returns the history outcome of an operation that threw `error`.
  package static func classify(_ error: ClientError) -> HistoryOperation.Outcome {
    switch error.outcome {
    case .notApplied: .failed
    // The operation history has no outcome for a request that was applied but returned no result,
    // so `.applied` is recorded as unknown.
    case .applied, .unknown: .unknown
    }
  }

  /// Whether the error means that the harness sent an invalid request.
  package static func isHarnessError(_ error: ClientError) -> Bool {
    switch error.code {
    case .badRequest, .methodNotAllowed, .tooLarge, .futureRevision, .compacted, .leaseNotFound,
      .sessionExpired, .leaseExists, .locked, .lockLost, .notANumber, .operationDiffers, .settled,
      .unauthenticated, .permissionDenied, .alreadyExists, .quotaExceeded:
      true
    case .notLeader, .noQuorum, .timeout, .overloaded, .diskFull, .memoryFull, .starting, .stopping,
      .transferring, .transferFailed, .connectionLost, .notFound, .compareFailed, .internalError,
      .changeUnderWay:
      false
    }
  }
}
