internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// The pinning or unpinning of one address that is under way, and what the replica has been told.
struct PinProgress: Sendable {
  /// A `pin` or `forcePin` action that still needs its `pinFinished`.
  struct Request: Sendable {
    enum Stage { case waiting, probing, probed, pinning }

    let term: Term
    let isForced: Bool
    let token: UInt64?
    let deadline: Instant
    var stage: Stage
  }

  var request: Request?
  /// The failure of each finished request, or nil for success. Reported after the new pin state.
  var results: [String?] = []
  /// The deadline of the lease that is to replace the pin.
  var unpinUntil: Instant?
  /// Whether the pin is from an earlier kvnode and the replica has not confirmed it. Until it does,
  /// the address table may be an outdated one from the replay of the log.
  var isInherited = false
  /// Until this time, vipguard keeps its forwarding rules while the backends are still unchecked.
  var backendCheckDeadline: Instant?
  var reported = HostPin.unknown
  var previousHost = PreviousHostCheck()

  /// The marker on the node's disk. With one, the next kvnode asks vipguard before it runs a
  /// release hook, even if the address is not in its table.
  private(set) var marker: PinMarker?
  private(set) var markerWriteTask: UInt32?

  /// True from the first write of a candidacy until another marker has replaced it on disk.
  private(set) var mayHaveCandidacy: Bool
  /// When to repeat a failed write or removal of a candidacy.
  private var rewriteAt: Instant?

  init(marker: PinMarker?) {
    (self.marker, mayHaveCandidacy) = (marker, marker?.isCandidacy == true)
  }

  var isMarked: Bool { marker != nil }

  mutating func finishRequest(failure: String?) {
    if request.take() != nil { results.append(failure) }
  }

  mutating func mark(_ address: IPAddress, _ wanted: PinMarker?, _ context: inout HostingContext) {
    guard markerWriteTask == nil, marker != wanted || context.now >= rewriteAt ?? .distantFuture
    else { return }
    rewriteAt = nil
    mayHaveCandidacy = mayHaveCandidacy || wanted?.isCandidacy == true
    (marker, markerWriteTask) = (wanted, context.start(.markPinned(address, wanted)))
  }

  /// Handles the result of writing the marker. A failure is only logged and does not prevent the
  /// pin, because a full disk may be why the quorum is gone.
  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    guard case .finished(let id, let failure) = event, id == markerWriteTask else { return }
    markerWriteTask = nil
    context.forget(id)
    guard let failure else {
      mayHaveCandidacy = marker?.isCandidacy == true
      return
    }
    context.log(.warning, failure)
    if mayHaveCandidacy { rewriteAt = context.now + Limits.markerRetry }
  }
}
