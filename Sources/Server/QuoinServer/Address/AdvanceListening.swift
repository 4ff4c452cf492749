import Glibc
import HTTPAPI
import NIOCore
import NetworkTypes

/// Listens in advance on the addresses that this node may come to hold. A host that does not let it
/// yet, because IPv6 is switched off or another process has the port, is asked again and again: the
/// node votes and serves meanwhile. On the node's event loop.
final class AdvanceListening {
  /// Why it does not listen; nil: it does.
  private(set) var complaint: String?
  private let addresses: [SocketAddress]
  private let server: HTTPServer
  private let loop: any EventLoop
  /// Hears of a new complaint, and of the end of one.
  private let changed: () -> Void
  private var next: Scheduled<Void>?
  private var isStopped = false

  private static let pause = TimeAmount.seconds(2)

  init(
    on addresses: [IPAddress], port: UInt16, _ server: HTTPServer, _ loop: any EventLoop,
    changed: @escaping () -> Void
  ) {
    self.addresses = addresses.compactMap {
      try? SocketAddress(ipAddress: "\($0)", port: Int(port))
    }
    self.server = server
    self.loop = loop
    self.changed = changed
  }

  /// Completes after the first attempt, whatever came of it.
  func start() -> EventLoopFuture<Void> {
    server.standBy(on: addresses).assumeIsolated().map { self.ended(nil) }.flatMapErrorThrowing {
      let cause = ($0 as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\($0)"
      self.ended("cannot listen on the VIP's port: \(cause)")
    }.nonisolated()
  }

  func stop() {
    isStopped = true
    next?.cancel()
  }

  private func ended(_ reason: String?) {
    let isNews = complaint != reason
    complaint = reason
    if isNews { changed() }
    guard reason != nil, !isStopped else { return }
    // Those that could be bound are bound anew with the others.
    server.closeVirtualAddress()
    next = loop.assumeIsolated().scheduleTask(in: Self.pause) { _ = self.start() }
  }
}
