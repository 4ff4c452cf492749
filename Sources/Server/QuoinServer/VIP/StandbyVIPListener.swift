import Glibc
import HTTPAPI
import LoopEnvironment
import NIOCore
import NetworkTypes

/// Listens on the VIPs before this node holds them. If binding fails, because IPv6 is disabled or
/// the port is in use, it retries while the node keeps voting and serving. Confined to the node's
/// event loop.
final class StandbyVIPListener {
  /// Why the last attempt to listen failed, or nil if it succeeded.
  private(set) var failure: String?
  private let addresses: [SocketAddress]
  private let listeners: ClientListeners
  private let loop: any EventLoop
  /// Called when `failure` changes.
  private let onChange: () -> Void
  private var retryTask: Scheduled<Void>?
  private var isStopped = false

  private static let retryInterval = TimeAmount.seconds(2)

  init(
    on addresses: [IPAddress], port: UInt16, _ listeners: ClientListeners, _ loop: any EventLoop,
    onChange: @escaping () -> Void
  ) {
    self.addresses = addresses.compactMap {
      try? SocketAddress(ipAddress: "\($0)", port: Int(port))
    }
    self.listeners = listeners
    self.loop = loop
    self.onChange = onChange
  }

  /// Completes after the first attempt, even if that fails.
  func start() -> EventLoopFuture<Void> {
    listeners.standBy(on: addresses).assumeIsolated().map { self.finishAttempt(nil) }
      .flatMapErrorThrowing {
        let cause = ($0 as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\($0)"
        self.finishAttempt("cannot listen on the VIP's port: \(cause)")
      }.nonisolated()
  }

  func stop() {
    isStopped = true
    retryTask?.cancel()
  }

  private func finishAttempt(_ reason: String?) {
    let hasChanged = failure != reason
    failure = reason
    if hasChanged { onChange() }
    guard reason != nil, !isStopped else { return }
    // Close the listeners that succeeded, because the retry binds all addresses again.
    listeners.closeVirtualAddress()
    retryTask = loop.scheduleTimer(in: Self.retryInterval) { _ = self.start() }
  }
}
