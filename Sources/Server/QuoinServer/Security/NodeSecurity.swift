import Certificates
import Foundation
import HTTPAPI
import Logging
import NIOCore
import NIOPosix
import NetworkTypes
import PeerSockets
import RaftTypes

/// The node's encrypted connections. Every few seconds it looks at what they are made of, so that
/// new certificates, and a cluster that changes over, need no restart. On the node's event loop.
final class NodeSecurity {
  private static let pause = TimeAmount.seconds(2)

  private let settings: SecuritySettings
  private let loop: any EventLoop
  private let log: Logger
  private var modes = EncryptionModes.off
  private var certificates: NodeCertificates?
  private weak var hub: PeerHub?
  private weak var server: HTTPServer?
  private var clock: RepeatedTask?
  private var lastFault: String?
  /// This node's addresses in the membership, which may differ from those that it listens on.
  var memberHosts: () -> [String] = { [] }

  /// Fails when something is to be encrypted and cannot be.
  init(_ settings: SecuritySettings, on loop: any EventLoop, log: Logger) throws {
    self.settings = settings
    self.loop = loop
    self.log = log
    let look = try SecurityLook(settings, nil, previous: .off, since: nil, hosts: [], plain: 0)
    take(look)
  }

  func start() {
    let this = NIOLoopBound(self, eventLoop: loop)
    clock = loop.scheduleRepeatedTask(initialDelay: Self.pause, delay: Self.pause) { _ in
      this.value.look()
    }
  }

  /// When the first certificate ends, in seconds since 1970; nil: nothing is encrypted.
  var end: Double? { certificates?.end.timeIntervalSince1970 }

  var isForAllClients: Bool { modes.clients == .on }

  func stop() { clock?.cancel() }

  /// The servers of this life of the node.
  func secure(_ hub: PeerHub, _ server: HTTPServer) {
    self.hub = hub
    self.server = server
    apply()
  }

  private func look() {
    let this = NIOLoopBound(self, eventLoop: loop)
    let (settings, certificates, modes) = (settings, certificates, modes)
    let (since, hosts) = (hub?.ownMembership?.number, memberHosts())
    let plain = hub?.plainConnections ?? 0
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
      try SecurityLook(
        settings, certificates, previous: modes, since: since, hosts: hosts, plain: plain)
    }.whenComplete { result in
      switch result {
      case .success(let look): this.value.take(look)
      case .failure(let fault): this.value.complain("\(fault)")
      }
    }
  }

  private func take(_ look: SecurityLook) {
    lastFault = nil
    for note in look.notes { tell(note) }
    certificates = look.certificates
    if look.modes != modes {
      modes = look.modes
      log.notice("TLS mode: clients \(modes.clients), members \(modes.members)")
      apply()
    }
    hub?.encryptOpenLinks()
  }

  private func apply() {
    guard let certificates else { return }
    hub?.security =
      modes.members == .off
      ? nil : MemberEncryption(certificates, allowsPlain: modes.members == .both)
    guard let server else { return }
    let encryption = ClientEncryption(
      certificates, settings.wishes, servesPlain: modes.clients == .both, on: loop
    ) { [weak hub] in hub?.knownMembership.number ?? 0 }
    encryption.report = { [weak self] notes in for note in notes { self?.tell(note) } }
    server.security = modes.clients == .off ? nil : encryption
    if modes.clients == .on { server.endPlainConnections() }
  }

  private func complain(_ fault: String) {
    guard fault != lastFault else { return }
    lastFault = fault
    log.error("cannot change the TLS mode: \(fault)")
  }

  private func tell(_ note: NodeCertificates.Note) {
    switch note {
    case .renewed(let end):
      log.info("renewed this node's certificate, valid until \(Self.day(end))")
    case .reloaded: log.notice("reloaded the certificates and keys")
    case .ending(let what, let end):
      log.error("\(what) expires on \(Self.day(end)): replace it; no restart is needed")
    case .unusable(let fault):
      log.error("keeping the current certificates, because the new ones are invalid: \(fault)")
    }
  }

  private static func day(_ date: Date) -> String { String(date.ISO8601Format().prefix(10)) }

  /// Says what is open to a network, at each start.
  func warn(_ configuration: NodeConfiguration) {
    let places = [
      ("clients", configuration.client, modes.clients),
      ("members", configuration.peer, modes.members),
    ]
    let open = places.filter { $0.2 != .on && !Self.isLocal($0.1.host) }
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
