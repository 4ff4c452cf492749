internal import ClientConnections
internal import ClientServices
internal import Determinism

/// Limits the memory of unsent watch events, both per stream and across the node.
final class WatchMemoryBudget {
  /// A granted or pending memory reservation for one watch response.
  final class Reservation {
    fileprivate let stream: WeightedSemaphore.Permit
    fileprivate let node: ResponseMemory
    /// Whether the response has been passed to the stream. From then on, the reservation is held
    /// only until the client reads the response.
    var isSent = false

    var bytes: Int { stream.weight }

    init(bytes: Int, in budget: WatchMemoryBudget) {
      stream = WeightedSemaphore.Permit(weight: bytes)
      node = ResponseMemory(budget.server.group.events, budget.account)
    }
  }

  private let stream = WeightedSemaphore(capacity: Limits.streamEventBytes)
  private let server: EtcdServer
  private let account: ClientAccount
  private let request: RequestContext
  private let output: any RPCResponseSink
  private var reservations: [ObjectIdentifier: Reservation] = [:]
  private var isChecking = false
  private var checksWithoutProgress = 0

  init(_ context: EtcdCallContext, _ output: any RPCResponseSink) {
    (server, request, self.output) = (context.server, context.request, output)
    account = context.account
    request.onEnd {
      for reservation in Array(self.reservations.values) { self.release(reservation) }
    }
  }

  /// Reserves `bytes` without waiting, or returns nil if the budget is exhausted.
  func tryReserve(_ bytes: Int) -> Reservation? {
    let reservation = Reservation(bytes: bytes, in: self)
    guard stream.tryAcquire(reservation.stream),
      reservation.node.tryReserve(bytes, skipsQueue: bytes <= Limits.ordinaryEventBytes)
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
    stream.acquire(reservation.stream) { [server, request] in
      if !request.isEnded { reservation.node.reserve(reservation.bytes, on: server.loop, start) }
    }
  }

  func release(_ reservation: Reservation) {
    guard reservations.removeValue(forKey: ObjectIdentifier(reservation)) != nil else { return }
    reservation.node.release()
    stream.release(reservation.stream)
  }

  /// Records that the client has read the response that was sent under `reservation`.
  func didWrite(_ reservation: Reservation) {
    reservation.isSent = false
    checksWithoutProgress = 0
  }

  private func track(_ reservation: Reservation) {
    reservations[ObjectIdentifier(reservation)] = reservation
    if !isChecking { scheduleCheck() }
  }

  /// Periodically checks for a stalled client. Its stream is aborted only if other streams are
  /// waiting for its memory.
  private func scheduleCheck() {
    isChecking = !reservations.isEmpty
    guard isChecking else { return }
    request.schedule(after: Limits.eventCheckInterval) { [self] in
      checksWithoutProgress =
        reservations.values.contains(where: \.isSent) ? checksWithoutProgress + 1 : 0
      let isStalled = checksWithoutProgress >= Limits.eventChecksUntilStalled
      if isStalled, server.group.events.isContended(account) { return output.abort() }
      scheduleCheck()
    }
  }
}
