import Certificates
import Foundation
import HTTPAPI
import Logging
import NIOCore
import NIOPosix
import NetworkTypes
import PeerSockets
import RaftTypes

/// Manages the node's TLS. It reloads certificates and TLS modes every few seconds, so that
/// changing them needs no restart. Confined to the node's event loop.
final class NodeTLSManager {
  private static let reloadInterval = TimeAmount.seconds(2)

  private let settings: SecuritySettings
  private let loop: any EventLoop
  private let log: Logger
  private var modes = TLSModes.off
  private var certificates: NodeCertificates?
  private weak var hub: PeerConnectionManager?
  private weak var server: HTTPServer?
  private var reloadTask: RepeatedTask?
  private var lastError: String?
  /// This node's addresses in the membership, which may differ from those that it listens on.
  var memberHosts: () -> [String] = { [] }

  /// Throws if TLS is enabled but cannot be set up.
  init(_ settings: SecuritySettings, on loop: any EventLoop, log: Logger) throws {
    self.settings = settings
    self.loop = loop
    self.log = log
    let state = try LoadedTLSState(settings, nil, previous: .off, since: nil, hosts: [], plain: 0)
    adopt(state)
  }

  func start() {
    let this = NIOLoopBound(self, eventLoop: loop)
    reloadTask = loop.scheduleRepeatedTask(
      initialDelay: Self.reloadInterval, delay: Self.reloadInterval
    ) { _ in
      this.value.reload()
    }
  }

  /// The Unix time of the earliest certificate expiry, or nil without TLS.
  var expiry: Double? { certificates?.expiry.timeIntervalSince1970 }

  var requiresClientTLS: Bool { modes.clients == .on }

  func stop() { reloadTask?.cancel() }

  /// Applies the TLS settings to the servers of a newly built node.
  func secure(_ hub: PeerConnectionManager, _ server: HTTPServer) {
    self.hub = hub
    self.server = server
    apply()
  }

  private func reload() {
    let this = NIOLoopBound(self, eventLoop: loop)
    let (settings, certificates, modes) = (settings, certificates, modes)
    let (since, hosts) = (hub?.membershipIndexIfMember?.number, memberHosts())
    let plain = hub?.plaintextConnectionCount ?? 0
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
      try LoadedTLSState(
        settings, certificates, previous: modes, since: since, hosts: hosts, plain: plain)
    }.whenComplete { result in
      switch result {
      case .success(let state): this.value.adopt(state)
      case .failure(let error): this.value.logFailure("\(error)")
      }
    }
  }

  private func adopt(_ state: LoadedTLSState) {
    lastError = nil
    for event in state.events { logEvent(event) }
    certificates = state.certificates
    if state.modes != modes {
      modes = state.modes
      log.notice("TLS mode: clients \(modes.clients), members \(modes.members)")
      apply()
    }
    hub?.encryptOpenLinks()
  }

  private func apply() {
    guard let certificates else { return }
    hub?.security =
      modes.members == .off
      ? nil : PeerTLSProvider(certificates, allowsPlain: modes.members == .both)
    guard let server else { return }
    let encryption = ClientListenerTLS(
      certificates, settings.options, servesPlain: modes.clients == .both, on: loop
    ) { [weak hub] in hub?.membershipIndex.number ?? 0 }
    encryption.report = { [weak self] events in for event in events { self?.logEvent(event) } }
    server.security = modes.clients == .off ? nil : encryption
    if modes.clients == .on { server.closePlaintextConnections() }
  }

  private func logFailure(_ error: String) {
    guard error != lastError else { return }
    lastError = error
    log.error("cannot change the TLS mode: \(error)")
  }

  private func logEvent(_ event: NodeCertificates.Event) {
    switch event {
    case .renewed(let expiry):
      log.info("renewed this node's certificate, valid until \(Self.day(expiry))")
    case .reloaded: log.notice("reloaded the certificates and keys")
    case .expiring(let subject, let expiry):
      log.error("\(subject) expires on \(Self.day(expiry)): replace it; no restart is needed")
    case .unusable(let error):
      log.error("keeping the current certificates, because the new ones are invalid: \(error)")
    }
  }

  private static func day(_ date: Date) -> String { String(date.ISO8601Format().prefix(10)) }

  /// Logs a warning if a non-loopback listener accepts plaintext.
  func warnAboutPlaintext(_ configuration: NodeConfiguration) {
    let listeners = [
      ("clients", configuration.client, modes.clients),
      ("members", configuration.peer, modes.members),
    ]
    let open = listeners.filter { $0.2 != .on && !Self.isLocal($0.1.host) }
    guard !open.isEmpty else { return }
    log.warning(
      """
      anyone who can reach \(open.map { "\($0.1)" }.joined(separator: " or ")) can read and write \
      everything: connections of \(open.map(\.0).joined(separator: " and ")) are not encrypted. \
      Enable TLS without downtime with kvctl cluster secure
      """)
  }

  private static func isLocal(_ host: String) -> Bool {
    IPAddress(host)?.isLoopback ?? (host == "localhost")
  }
}
