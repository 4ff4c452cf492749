internal import ClientServices
package import Determinism
package import NIOCore

/// Provides the API services with a clock, timers and random numbers on a NIO event loop.
package final class EventLoopTimeAndRandomSource: TimeAndRandomSource {
  private let loop: any EventLoop

  package init(_ loop: any EventLoop) { self.loop = loop }

  package var now: Instant { Instant(nanoseconds: loop.now.uptimeNanoseconds) }

  package func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) -> () -> Void {
    let delay = TimeAmount.nanoseconds(Int64(clamping: delay.nanoseconds))
    return loop.scheduleTimer(in: delay, body).cancel
  }

  /// Uses the system's cryptographic generator.
  package func randomNumber() -> UInt64 { UInt64.random(in: .min ... .max) }
}
