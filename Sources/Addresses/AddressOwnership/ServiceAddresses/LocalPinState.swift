internal import ClientProtocol
internal import Determinism

/// What this node knows of its host's pin for one address, and what it has requested of the host.
///
/// Invariant: `reported` is `absent` only if the host has no pin and no request could create one.
/// The leader ends a pin on that report, and then relies on the lease again.
struct LocalPinState: Hashable, Sendable {
  private enum Request: Hashable, Sendable {
    case pin
    case force(HostPin.Record)
  }

  /// The pin of this process's assignment in the address table.
  var committed: AddressPin?
  /// Whether the host had or may have got a pin, and has not reported its end.
  private(set) var mayExist = false
  private var observed = HostPin.unknown
  private var request: Request?
  private var hasSentUnpin = false
  private var isUnwanted = false
  private var retryAt = Instant(nanoseconds: 0)
  /// Why the latest request failed.
  private(set) var failure: String?

  var isBusy: Bool { request != nil }
  var isForcing: Bool { isBusy && request != .pin }
  var mustRelease: Bool { isUnwanted && !isBusy }

  var reported: HostPin {
    if case .force(let record) = request { return .present(record) }
    guard var record = observed.record else { return isBusy ? .unknown : observed }
    if hasSentUnpin || isUnwanted || isBusy { record.isComplete = false }
    return .present(record)
  }

  mutating func observe(_ pin: HostPin) {
    observed = pin
    if pin != .unknown { mayExist = pin != .absent }
    if reported == .absent { (hasSentUnpin, isUnwanted) = (false, false) }
  }

  mutating func finishRequest(failure: String?, at now: Instant) {
    (request, self.failure) = (nil, failure)
    retryAt = now + Limits.pinRetry
    mayExist = true
    observe(observed)
  }

  mutating func force(_ number: UInt64, token: UInt64?) {
    let record = HostPin.Record(number: number, isForced: true, isComplete: false, token: token)
    (request, failure) = (.force(record), nil)
  }

  /// Marks the pin for release.
  /// - Returns: false if there is none, or it was already marked.
  mutating func discard() -> Bool {
    guard reported.record != nil, !isUnwanted else { return false }
    isUnwanted = true
    return true
  }

  /// The next step toward the committed pin. Call this only while the host holds the address and
  /// `lease` is valid. Each renewal calls it again, so a retry needs no timer.
  mutating func reconcile(_ number: UInt64, lease: Instant, isRenewalDue: Bool, at now: Instant)
    -> AddressLeaseAction?
  {
    guard let committed, !isBusy else { return nil }
    switch reported {
    case .unknown: return nil
    // A forced pin is never made again, so that a reboot ends it.
    case .absent: if committed.isEnding || committed.isForced { return nil }
    case .present(let record):
      guard record.number == number, !record.isForced else { break }
      if committed.isEnding {
        defer { hasSentUnpin = true }
        return isRenewalDue || !hasSentUnpin ? .unpin(number, until: lease) : nil
      }
      if record.isComplete { return nil }
    }
    guard now >= retryAt else { return nil }
    (request, hasSentUnpin) = (.pin, false)
    return .pin(number)
  }
}
