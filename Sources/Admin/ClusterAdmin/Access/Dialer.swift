package import AdminSupport
internal import Certificates
internal import ClientProtocol
internal import FoundationEssentials
internal import Glibc
package import KeyValueClient
internal import LinuxNetwork
internal import NIOCore
internal import NetworkTypes
internal import Synchronization

/// The TLS settings and default credentials of one command's connections. Nodes advertise their
/// addresses without a scheme, so the dialer decides whether to use TLS.
///
/// A command creates one dialer and uses it throughout. The dialer is a class so that a change of
/// certificates or credentials applies to the rest of the command, including clients that were
/// already created.
package final class Dialer: Sendable {
  /// Nil if connections are plaintext.
  private let encryption = Mutex<ClientCertificates?>(nil)
  package let credentials = DefaultCredentials()
  fileprivate let keepsSecretsOnLoopback = Atomic(false)

  package init() {}

  package var isEncrypted: Bool { encryption.withLock { $0 != nil } }

  package var hasClientCertificate: Bool { settings.certificate != nil }

  /// Enables TLS for all later connections.
  package func encrypt(_ certificates: ClientCertificates) {
    encryption.withLock { $0 = certificates }
  }

  /// Makes clients created from now on refuse to send passwords and tokens in plaintext, except to
  /// loopback addresses.
  package func keepSecretsOnLoopback() { keepsSecretsOnLoopback.store(true, ordering: .relaxed) }

  /// Throws if passwords and tokens must not be sent to `endpoints`.
  package func checkSecretsMayBeSent(for endpoints: [Endpoint]) throws(CommandFailure) {
    let configuration = ClientConfiguration(toward: endpoints, deadline: .zero, dialer: self)
    do { try configuration.checkSecretsMayBeSent() } catch {
      throw CommandFailure(error.message, status: .usage)
    }
  }

  /// A TLS connector with this dialer's settings, for the benchmark, which opens its own
  /// connections.
  package var transport: TLSConnector { TLSConnector(following: { self.settings }) }

  var settings: ClientEncryption {
    encryption.withLock { $0 }?.current() ?? ClientEncryption()
  }

  /// Returns a client that connects only to `endpoint`.
  package func client(_ endpoint: Endpoint, within deadline: Duration) -> KeyValueClient {
    KeyValueClient(
      ClientConfiguration(
        toward: [endpoint], deadline: deadline, replyTimeout: max(deadline, .seconds(2)),
        dialer: self))
  }

  /// Returns `endpoints`, marked as secure if this dialer uses TLS.
  package func secured(_ endpoints: [Endpoint]) -> [Endpoint] {
    guard isEncrypted else { return endpoints }
    return endpoints.map { endpoint in
      var copy = endpoint
      copy.isSecure = true
      return copy
    }
  }

  /// Enables TLS with the given PEM files. Does nothing if all are nil.
  package func encrypt(
    ca: String?, certificate: String?, key: String?
  ) throws(CommandFailure) {
    guard ca != nil || certificate != nil || key != nil else { return }
    encrypt(try ClientCertificates(ca: ca, certificate: certificate, key: key))
  }

  /// If one of the endpoints belongs to a node on this machine, uses that node's certificates. A
  /// user who can read the node's data directory then needs no TLS command-line options.
  package func encrypt(asNodesAt endpoints: [Endpoint], _ sockets: [TCPListener]) {
    guard !isEncrypted else { return }
    let inodes = endpoints.flatMap { Self.sockets(sockets, at: $0) }.map(\.inode)
    guard !inodes.isEmpty, let data = PortOwner.kvnode(of: inodes) else { return }
    encrypt(asRunningNodeIn: data)
  }

  /// Like `encrypt(asNodesAt:_:)`, and also finds the installed node while it restarts.
  package func encrypt(asLocalNodeAt endpoints: [Endpoint]) {
    if let installed = InstalledNode.location, endpoints == [installed.endpoint] {
      encrypt(asRunningNodeIn: installed.data)
    }
    encrypt(asNodesAt: endpoints, TCPListener.all())
  }

  /// Returns the local listening sockets in `all` that could accept a connection to `endpoint`.
  static func sockets(_ all: [TCPListener], at endpoint: Endpoint) -> [TCPListener] {
    let candidates = all.filter { $0.port == endpoint.port }
    // Resolve a host name only if a socket listens on the port.
    guard !candidates.isEmpty, let address = SocketAddress(preferringLocal: endpoint.host)?.ip
    else { return [] }
    // A socket bound to a wildcard address matches only if the destination is an address of this
    // machine.
    let isLocal = address.isLoopback || address.isUnspecified || HostInterface.isAssigned(address)
    return candidates.filter {
      $0.address == address || isLocal && $0.serves(address, endpoint.port)
    }
  }

  /// Uses the certificates of a running node, if it serves clients over TLS.
  package func encrypt(asRunningNodeIn data: String) {
    let directory = CertificateDirectory(in: data)
    guard !isEncrypted, let modes = try? directory.appliedModes().modes, modes.clients != .off,
      let found = try? ClientCertificates(of: directory)
    else { return }
    encrypt(found)
  }

  /// Uses the certificates of a node that is about to start, if it is configured for TLS.
  package func encrypt(asStartingNodeIn data: String) throws(CommandFailure) {
    let directory = CertificateDirectory(in: data)
    do {
      guard !isEncrypted, try directory.desiredModes().clients != .off else { return }
      encrypt(try ClientCertificates(of: directory))
    } catch {
      throw CommandFailure("\(error)")
    }
  }
}

extension ClientConfiguration {
  /// Creates a configuration that uses the dialer's certificates and credentials, including later
  /// changes to them.
  package init(
    toward endpoints: [Endpoint], deadline: Duration, replyTimeout: Duration = .seconds(2),
    dialer: Dialer
  ) {
    self.init(
      endpoints: dialer.secured(endpoints), deadline: deadline, replyTimeout: replyTimeout)
    encryptionSource = { dialer.settings }
    defaultCredentials = dialer.credentials
    keepsSecretsOnLoopback = dialer.keepsSecretsOnLoopback.load(ordering: .relaxed)
  }
}
