internal import ClientServices
package import Determinism
package import NIOCore

/// Runs the services on an event loop.
package final class EventLoopEnvironment: ServiceEnvironment {
  private let loop: any EventLoop

  package init(_ loop: any EventLoop) { self.loop = loop }

  package var now: Instant { Instant(nanoseconds: loop.now.uptimeNanoseconds) }

  /// See `ServiceEnvironment`.
  package func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) -> () -> Void {
    let delay = TimeAmount.nanoseconds(Int64(clamping: delay.nanoseconds))
    return loop.assumeIsolated().scheduleTask(in: delay) { body() }.cancel
  }

  /// From the system's cryptographic generator.
  package func randomNumber() -> UInt64 { UInt64.random(in: .min ... .max) }
}
