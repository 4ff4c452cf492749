import Certificates
import FoundationEssentials
import HTTPAPI
import Logging
import NIOCore
import NIOPosix
import NetworkTypes
import PeerSockets
import RaftTypes

/// Manages the node's TLS. It reloads certificates and TLS modes every few seconds, so that
/// changing them needs no restart. Confined to the replica loop.
final class NodeTLSManager {
  private static let reloadInterval = TimeAmount.seconds(2)

  private let settings: SecuritySettings
  private let loop: any EventLoop
  private let log: Logger
  private(set) var modes = TLSModes.off
  private var certificates: NodeCertificates?
  private weak var hub: PeerConnectionManager?
  private weak var workers: IOWorkerPool?
  private let peerHandshakes: HandshakeScheduler
  private var reloadTask: RepeatedTask?
  private var isReloading = false
  private var lastError: String?
  let clientGate: ClientGate
  /// This node's addresses in the membership, which may differ from those that it listens on.
  var memberHosts: () -> [String] = { [] }

  /// Throws if TLS is enabled but cannot be set up, unless a file merely does not respond.
  init(_ settings: SecuritySettings, on loop: any EventLoop, log: Logger) throws {
    self.settings = settings
    self.loop = loop
    self.log = log
    peerHandshakes = HandshakeScheduler(on: loop, policy: .fixedShare)
    clientGate = ClientGate(log: log)
    do {
      adopt(try LoadedTLSState(settings, nil, previous: .off, since: nil, hosts: [], plain: 0))
    } catch let error as CertificateManagementError where error.isTimeout {
      // Reading a certificate file timed out. `tls.members` is off, so the node can replicate, but
      // it accepts no clients until the file has loaded.
      clientGate.set(error.description, with: .certificates)
    }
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

  /// The status warning while clients cannot connect because of this node's certificate.
  var servingProblem: String? {
    modes.clients == .off ? nil : certificates?.servingProblem(at: Date())
  }

  /// Why the TLS files on disk could not be applied, or nil if they were.
  var reloadProblem: String? { lastError ?? certificates?.reloadProblem }

  func stop() { reloadTask?.cancel() }

  /// Applies the TLS settings to the servers of a newly built node.
  func secure(_ hub: PeerConnectionManager, _ workers: IOWorkerPool) {
    self.hub = hub
    self.workers = workers
    apply()
    clientGate.workers = workers
  }

  private func reload() {
    // Expiry must take effect even if the files cannot be read.
    closeInvalidConnections()
    // A hung data directory must not fill the shared thread pool.
    guard !isReloading else { return }
    isReloading = true
    let this = NIOLoopBound(self, eventLoop: loop)
    let (settings, certificates, modes) = (settings, certificates, modes)
    let (since, hosts) = (hub?.membershipIndexIfMember?.number, memberHosts())
    let plain = hub?.plaintextConnectionCount ?? 0
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
      try LoadedTLSState(
        settings, certificates, previous: modes, since: since, hosts: hosts, plain: plain)
    }.whenComplete { result in
      this.value.isReloading = false
      switch result {
      case .success(let state): this.value.adopt(state)
      case .failure(let error): this.value.logFailure("\(error)")
      }
    }
  }

  private func adopt(_ state: LoadedTLSState) {
    lastError = nil
    for event in state.events { Self.write(event, to: log) }
    certificates = state.certificates
    if state.modes != modes {
      modes = state.modes
      log.notice("TLS mode: clients \(modes.clients), members \(modes.members)")
      apply()
    }
    clientGate.set(certificates?.missingFile, with: .certificates)
    closeInvalidConnections()
  }

  private func closeInvalidConnections() {
    if let count = certificates?.closeInvalidConnections(at: Date()), count > 0 {
      log.notice("closed client connections whose certificate expired or lost its CA: \(count)")
    }
    hub?.replaceOutdatedLinks()
  }

  private func apply() {
    guard let certificates else { return }
    hub?.security =
      modes.members == .off
      ? nil
      : PeerTLSProvider(
        certificates, allowsPlain: modes.members == .both, handshakes: peerHandshakes)
    let membership = NIOLoopBound<() -> UInt64>(
      { [weak hub] in hub?.membershipIndex.number ?? 0 }, eventLoop: loop)
    workers?.broadcast { [options = settings.options, mode = modes.clients, log] worker in
      let encryption = ClientListenerTLS(
        certificates, options, servesPlain: mode == .both, for: worker
      ) { membership.value() }
      encryption.report = { events in for event in events { Self.write(event, to: log) } }
      worker.http.security = mode == .off ? nil : encryption
      if mode == .on { worker.http.closePlaintextConnections() }
    }
  }

  private func logFailure(_ error: String) {
    if clientGate.awaits(.certificates), certificates == nil {
      return clientGate.set(error, with: .certificates)
    }
    guard error != lastError else { return }
    lastError = error
    log.error("cannot change the TLS mode: \(error)")
  }

  private static func write(_ event: NodeCertificates.Event, to log: Logger) {
    switch event {
    case .renewed(let expiry):
      log.info("renewed this node's certificate, valid until \(Self.day(expiry))")
    case .reloaded: log.notice("reloaded the certificates and keys")
    case .expiring(let subject, let expiry):
      let verb = expiry > Date() ? "expires" : "expired"
      log.error("\(subject) \(verb) on \(Self.day(expiry)): replace it; no restart is needed")
    case .notServing(let problem): log.error("this node \(problem); no restart is needed")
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
    guard !open.isEmpty, clientGate.reason == nil else { return }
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
