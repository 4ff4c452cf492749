package import AdminSupport
internal import Certificates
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
/// A command creates one dialer and passes it to every step. It is a class because certificates and
/// credentials that one step selects must reach later steps, and clients that already exist.
package final class Dialer: Sendable {
  /// Nil: connections are plain.
  private let encryption = Mutex<ClientCertificates?>(nil)
  package let credentials = DefaultCredentials()

  package init() {}

  /// Whether connections are encrypted.
  package var isEncrypted: Bool { encryption.withLock { $0 != nil } }

  /// Encrypts from now on.
  package func encrypt(_ chosen: ClientCertificates) { encryption.withLock { $0 = chosen } }

  /// What a benchmark needs, which has its own connections.
  package var transport: Encryption { Encryption(following: { self.settings }) }

  var settings: ClientEncryption {
    encryption.withLock { $0 }?.current() ?? ClientEncryption()
  }

  /// A client of one node.
  package func client(_ endpoint: Endpoint, within deadline: Duration) -> KeyValueClient {
    KeyValueClient(
      ClientConfiguration(
        toward: [endpoint], deadline: deadline, replyTimeout: max(deadline, .seconds(2)),
        dialer: self))
  }

  /// The same endpoints, encrypted if this dialer encrypts.
  package func secured(_ endpoints: [Endpoint]) -> [Endpoint] {
    guard isEncrypted else { return endpoints }
    return endpoints.map { endpoint in
      var copy = endpoint
      copy.isSecure = true
      return copy
    }
  }

  /// Encrypts as the files say; does nothing without any.
  package func encrypt(
    authority: String?, certificate: String?, key: String?
  ) throws(CommandFailure) {
    guard authority != nil || certificate != nil || key != nil else { return }
    encrypt(try ClientCertificates(authority: authority, certificate: certificate, key: key))
  }

  /// Encrypts as a node on this machine does, if one of these endpoints is its own: whoever may
  /// read its directory needs to say nothing.
  package func encrypt(asNodesAt endpoints: [Endpoint], _ sockets: [ListeningSocket]) {
    guard !isEncrypted else { return }
    let inodes = endpoints.flatMap { Self.sockets(sockets, at: $0) }.map(\.inode)
    guard !inodes.isEmpty, let data = PortOwner.kvnode(of: inodes) else { return }
    encrypt(asNodeIn: data)
  }

  /// The sockets that a connection to `endpoint` reaches.
  static func sockets(_ all: [ListeningSocket], at endpoint: Endpoint) -> [ListeningSocket] {
    let candidates = all.filter { $0.port == endpoint.port }
    // A name is looked up only if it could matter, and as a node looks up its listen address.
    guard !candidates.isEmpty,
      let address = IPAddress(endpoint.host)
        ?? (try? SocketAddress.makeAddressResolvingHost(endpoint.host, port: 0))?.ipAddress
        .flatMap({ IPAddress($0) })
    else { return [] }
    // A wildcard serves only the addresses of this machine.
    let isLocal = address.isLoopback || address.isUnspecified || HostInterface.isAssigned(address)
    return candidates.filter {
      $0.address == address || isLocal && $0.serves(address, endpoint.port)
    }
  }

  /// The same for the node whose data is there, and which runs.
  package func encrypt(asNodeIn data: String) {
    let folder = CertificateFolder(in: data)
    guard !isEncrypted, let modes = try? folder.applied().modes, modes.clients != .off,
      let found = try? ClientCertificates(of: folder, at: Date())
    else { return }
    encrypt(found)
  }

  /// The same for a node that is about to start.
  package func encrypt(asNodeWillIn data: String) throws(CommandFailure) {
    let folder = CertificateFolder(in: data)
    do {
      guard !isEncrypted, try folder.wanted().clients != .off else { return }
      encrypt(try ClientCertificates(of: folder, at: Date()))
    } catch {
      throw CommandFailure("\(error)")
    }
  }
}

extension ClientConfiguration {
  /// Follows the dialer's certificates and credentials, including later changes to them.
  package init(
    toward endpoints: [Endpoint], deadline: Duration, replyTimeout: Duration = .seconds(2),
    dialer: Dialer
  ) {
    self.init(
      endpoints: dialer.secured(endpoints), deadline: deadline, replyTimeout: replyTimeout)
    encryptionSource = { dialer.settings }
    defaultCredentials = dialer.credentials
  }
}
