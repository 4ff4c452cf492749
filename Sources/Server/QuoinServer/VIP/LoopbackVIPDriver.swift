import AddressOwnership
import ClientProtocol
import Glibc
import HTTPAPI
import Logging
import NIOCore
import RaftTypes
import Replica

/// Holds the VIP in `loopback` mode by listening on it. The kernel allows only one process to bind
/// the address, which makes it exclusive.
///
/// Unlike in `interface` mode, a hung holder is not fenced: it keeps the socket and therefore the
/// VIP.
final class LoopbackVIPDriver: VIPDriver {
  var submit: (ReplicaInput) -> Void = { _ in }
  private let endpoint: ListenAddress?
  private let address: SocketAddress?
  private let listeners: ClientListeners
  private let loop: any EventLoop
  private let log: Logger
  private lazy var drainer = VIPConnectionDrainer(listeners)
  private var held: Term?
  private var closing: EventLoopFuture<Void>?

  init(
    _ endpoint: ListenAddress?, listeners: ClientListeners, on loop: any EventLoop, log: Logger
  ) throws {
    self.endpoint = endpoint
    address = try endpoint.map { endpoint in
      do {
        return try SocketAddress(ipAddress: endpoint.host, port: endpoint.port)
      } catch {
        throw StartError.badAddress("vip.address", endpoint)
      }
    }
    self.listeners = listeners
    self.loop = loop
    self.log = log
  }

  func start() -> EventLoopFuture<Void> { loop.makeSucceededVoidFuture() }

  func stop() -> EventLoopFuture<Void> { close() ?? loop.makeSucceededVoidFuture() }

  /// Completes when another process can bind the VIP. Nil if one can already.
  private func close() -> EventLoopFuture<Void>? {
    drainer.cancel()
    guard listeners.holdsVirtualAddress else { return closing }
    let closed = listeners.closeVirtualAddress()
    closing = closed
    closed.assumeIsolated().whenComplete { _ in if self.closing === closed { self.closing = nil } }
    return closed
  }

  var report: VIPReport {
    var report = VIPReport()
    guard let address, let host = address.ipAddress, let port = address.port else { return report }
    report.mode = .loopback
    report.endpoints = [host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"]
    report.tier = .loopback
    report.remark = "loopback mode has no fencing: a node that hangs keeps the VIP"
    report.heldTerm = held
    return report
  }

  func perform(_ action: VIPHostAction) -> EventLoopFuture<Void>? {
    guard let address, let endpoint else { return nil }
    switch action {
    case .release:
      if listeners.holdsVirtualAddress { log.notice("releasing the VIP \(endpoint)") }
      held = nil
      return close()
    case .claim(let term, _):
      listeners.openVirtualAddress(address).assumeIsolated().whenComplete { result in
        switch result {
        case .success:
          self.log.notice("holds the VIP \(endpoint) in term \(term.number)")
          self.held = term
          self.submit(.address(.claimed(term)))
        case .failure(let error):
          // A closed channel means that a release interrupted the bind. Like an address in use,
          // that is temporary.
          let isBusy =
            (error as? IOError)?.errnoCode == EADDRINUSE
            || error as? ChannelError == .ioOnClosedChannel
          let reason = "\(StartError.bind("vip.address", endpoint, error))"
          self.log.debug("cannot acquire the VIP yet: \(reason)")
          self.submit(.address(.refused(term, isBusy ? .busy : .unavailable(reason))))
        }
      }
    case .drain: drainer.runAllSteps { self.submit(.addressDrained) }
    case .resume:
      guard let term = held else { break }
      drainer.resume { [self] error in
        log.error("lost the VIP: \(StartError.bind("vip.address", endpoint, error))")
        _ = perform(.release)
        submit(.address(.lost(term, .deleted)))
      }
    // A bound loopback socket has no lease and needs no announcements.
    case .probe, .renew, .announce, .tickle, .checkPath: break
    }
    return nil
  }
}
