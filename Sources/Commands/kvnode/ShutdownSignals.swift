import Dispatch
import Glibc

/// Traps SIGTERM and SIGINT.
final class ShutdownSignals: Sendable {
  private let received: AsyncStream<Void>
  // Never used after initialization; releasing a source would cancel it.
  nonisolated(unsafe) private let sources: [any DispatchSourceSignal]

  /// Returns once the signals no longer end the process.
  init() async {
    let (received, notifier) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    self.received = received
    sources = [SIGTERM, SIGINT].map { DispatchSource.makeSignalSource(signal: $0) }
    for source in sources {
      source.setEventHandler { notifier.yield() }
      await withCheckedContinuation { registered in
        source.setRegistrationHandler { registered.resume() }
        source.activate()
      }
    }
  }

  /// Returns when a signal has arrived, even one that arrived before the call.
  func wait() async {
    for await _ in received { return }
  }
}
