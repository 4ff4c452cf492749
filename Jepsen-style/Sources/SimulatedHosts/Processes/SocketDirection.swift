internal import Determinism

/// One direction of a local socket. Packets arrive in order, after a scheduling delay.
struct SocketDirection {
  private let receiver: SimulatedProcess
  private var lastArrival = Instant(nanoseconds: 0)

  init(to receiver: SimulatedProcess) { self.receiver = receiver }

  mutating func send(within longest: TimeSpan = Limits.socketDelay, _ read: @escaping () -> Void) {
    let context = receiver.context
    let delay = context.random.span(from: .microseconds(20), to: longest)
    lastArrival = max(lastArrival, context.now + delay)
    receiver.schedule(at: lastArrival, read)
  }
}
