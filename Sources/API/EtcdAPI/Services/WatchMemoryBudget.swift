internal import ClientConnections
internal import ClientServices
internal import Determinism

/// Limits the memory of unsent watch events, both per stream and across the node.
final class WatchMemoryBudget {
  /// A granted or pending memory reservation for one watch response.
  final class Reservation {
    fileprivate let stream: WeightedSemaphore.Permit
    fileprivate let node: WeightedSemaphore.Permit
    /// Whether the response has been passed to the stream. From then on, the reservation is held
    /// only until the client reads the response.
    var isSent = false
    fileprivate var isAllowance = false

    var bytes: Int { stream.weight }

    init(bytes: Int) { (stream, node) = (.init(weight: bytes), .init(weight: bytes)) }
  }

  private let stream = WeightedSemaphore(capacity: Limits.streamEventBytes)
  private let node: WeightedSemaphore
  /// A small amount of memory that this stream may use without counting against the node-wide
  /// limit, so that ordinary events never wait for other clients to free memory.
  private let allowance = WeightedSemaphore(capacity: Limits.streamEventAllowance)
  private let account: ClientAccount
  private let request: RequestContext
  private let output: any RPCResponseSink
  private var reservations: [ObjectIdentifier: Reservation] = [:]
  private var isChecking = false
  private var checksWithoutProgress = 0

  init(_ context: EtcdCallContext, _ output: any RPCResponseSink) {
    (node, request, self.output) = (context.server.eventBudget, context.request, output)
    account = context.account
    request.onEnd {
      for reservation in Array(self.reservations.values) { self.release(reservation) }
    }
  }

  /// Reserves `bytes` without waiting, or returns nil if the budget is exhausted.
  func tryReserve(_ bytes: Int) -> Reservation? {
    let reservation = Reservation(bytes: bytes)
    if bytes <= Limits.streamEventAllowance, allowance.tryAcquire(reservation.stream) {
      reservation.isAllowance = true
      return reservation
    }
    guard stream.tryAcquire(reservation.stream), node.tryAcquire(reservation.node, for: account)
    else {
      stream.release(reservation.stream)
      return nil
    }
    track(reservation)
    return reservation
  }

  /// Runs `start` once enough memory is available to grant `reservation`, possibly before this
  /// method returns.
  func wait(for reservation: Reservation, _ start: @escaping () -> Void) {
    track(reservation)
    stream.acquire(reservation.stream) { [node, request, account] in
      if !request.isEnded { node.acquire(reservation.node, for: account, start) }
    }
  }

  func release(_ reservation: Reservation) {
    guard !reservation.isAllowance else { return allowance.release(reservation.stream) }
    guard reservations.removeValue(forKey: ObjectIdentifier(reservation)) != nil else { return }
    node.release(reservation.node)
    stream.release(reservation.stream)
  }

  /// Records that the client has read the response that was sent under `reservation`.
  func didWrite(_ reservation: Reservation) {
    reservation.isSent = false
    if !reservation.isAllowance { checksWithoutProgress = 0 }
  }

  private func track(_ reservation: Reservation) {
    reservations[ObjectIdentifier(reservation)] = reservation
    if !isChecking { scheduleCheck() }
  }

  /// Periodically checks for a stalled client. Its stream is aborted only if other clients are
  /// waiting for memory.
  private func scheduleCheck() {
    isChecking = !reservations.isEmpty
    guard isChecking else { return }
    request.schedule(after: Limits.eventCheckInterval) { [self] in
      checksWithoutProgress =
        reservations.values.contains(where: \.isSent) ? checksWithoutProgress + 1 : 0
      guard checksWithoutProgress < Limits.eventChecksUntilStalled || !node.hasWaiters else {
        return output.abort()
      }
      scheduleCheck()
    }
  }
}
