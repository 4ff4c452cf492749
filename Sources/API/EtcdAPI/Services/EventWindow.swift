internal import ClientServices
internal import Determinism

/// Bounds the events of one watch stream that its client has not received, and those of all streams
/// of the node together.
final class EventWindow {
  /// Room for one response, or the request for it.
  final class Share {
    fileprivate let stream: Admission.Permit
    fileprivate let node: Admission.Permit
    /// Whether it waits for the client rather than for the node.
    var isSent = false
    fileprivate var isAllowance = false

    init(bytes: Int) { (stream, node) = (.init(weight: bytes), .init(weight: bytes)) }
  }

  private let stream = Admission(capacity: Limits.streamEventBytes)
  private let node: Admission
  /// Beside the node's, so that ordinary events need not wait for other clients.
  private let allowance = Admission(capacity: Limits.streamEventAllowance)
  private let request: RequestContext
  private let output: any CallOutput
  private var shares: [ObjectIdentifier: Share] = [:]
  private var isChecking = false
  private var checksWithoutProgress = 0

  init(_ context: CallContext, _ output: any CallOutput) {
    (node, request, self.output) = (context.server.events, context.request, output)
    request.onEnd { for share in Array(self.shares.values) { self.release(share) } }
  }

  /// Nil if there is no room now.
  func take(_ bytes: Int) -> Share? {
    if allowance.hasRoom(for: bytes), bytes <= Limits.streamEventAllowance {
      let share = Share(bytes: bytes)
      share.isAllowance = true
      allowance.acquire(share.stream) {}
      return share
    }
    guard stream.hasRoom(for: bytes), node.hasRoom(for: bytes) else { return nil }
    let share = Share(bytes: bytes)
    wait(for: share) {}
    return share
  }

  /// Runs `start` when there is room, possibly before this returns.
  func wait(for share: Share, _ start: @escaping () -> Void) {
    shares[ObjectIdentifier(share)] = share
    if !isChecking { scheduleCheck() }
    stream.acquire(share.stream) { [node, request] in
      if !request.isEnded { node.acquire(share.node, start) }
    }
  }

  func release(_ share: Share) {
    guard !share.isAllowance else { return allowance.release(share.stream) }
    guard shares.removeValue(forKey: ObjectIdentifier(share)) != nil else { return }
    if share.isSent { checksWithoutProgress = 0 }
    node.release(share.node)
    stream.release(share.stream)
  }

  /// A client may stop reading for as long as it likes, unless other clients need the memory.
  private func scheduleCheck() {
    isChecking = !shares.isEmpty
    guard isChecking else { return }
    request.schedule(after: Limits.eventCheckInterval) { [self] in
      checksWithoutProgress =
        shares.values.contains(where: \.isSent) ? checksWithoutProgress + 1 : 0
      guard checksWithoutProgress < Limits.eventChecksUntilStalled || !node.hasWaiting else {
        return output.abort()
      }
      scheduleCheck()
    }
  }
}
