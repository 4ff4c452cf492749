package import ClientProtocol

/// Why an administrative operation failed.
package struct CommandFailure: Error, CustomStringConvertible {
  /// The kind of outcome. The raw value is kvctl's exit status.
  package enum Status: Int32, Sendable {
    case done = 0
    case failed = 1
    case usage = 2
    /// The requested object was not found, a comparison failed, or a lock is not held.
    case negative = 3
    case unavailable = 4
  }

  package let status: Status
  /// A one-line error message that names the affected object, the cause and the user's next step.
  package let message: String
  /// The cause of the client error that `message` reports, if any.
  package let cause: ClientError.Cause?
  /// Whether no node responded at all.
  package var isSilence = false

  package init(_ message: String, status: Status = .failed, cause: ClientError.Cause? = nil) {
    self.status = status
    self.message = message
    self.cause = cause
  }

  package var description: String { message }
}

extension CommandFailure.Status {
  package init(_ error: ClientError) {
    self =
      switch error.code {
      case .notFound, .compareFailed, .leaseNotFound, .locked, .lockLost: .negative
      case .notLeader, .noQuorum, .timeout, .overloaded, .starting, .stopping, .transferring,
        .connectionLost, .diskFull, .memoryFull:
        .unavailable
      case .transferFailed, .changeUnderWay, .tooLarge, .badRequest, .compacted, .futureRevision,
        .sessionExpired, .methodNotAllowed, .internalError, .leaseExists, .notANumber,
        .operationDiffers, .settled, .unauthenticated, .permissionDenied, .alreadyExists,
        .quotaExceeded:
        .failed
      }
  }
}
