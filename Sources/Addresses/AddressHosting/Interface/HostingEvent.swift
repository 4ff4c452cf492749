package import GuardProtocol

/// An observation for a `HostReconciler`. Those of an ended channel or task are ignored.
package enum HostingEvent: Hashable, Sendable {
  case reply(UInt32, GuardReply)
  /// The channel could not be opened, or its socket has closed.
  case closed(UInt32, reason: String)
  case finished(UInt32, failure: String?)
  /// Like `finished`, for a check program that has failed. `output` is its last line.
  case programFailed(UInt32, failure: String, output: String)
  /// Nil if the keys could not be read.
  case registrations(UInt32, [BackendRegistration]?)
  /// The peer sockets have changed, so release notices must be registered again.
  case peersChanged

  /// The channel or task that the event belongs to.
  var source: UInt32? {
    switch self {
    case .reply(let id, _), .closed(let id, _), .finished(let id, _), .registrations(let id, _): id
    case .programFailed(let id, _, _): id
    case .peersChanged: nil
    }
  }
}
