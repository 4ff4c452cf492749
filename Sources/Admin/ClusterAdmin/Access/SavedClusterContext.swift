package import AdminSupport
internal import Certificates
package import ClientProtocol
internal import Glibc
package import KeyValueClient
internal import PosixStorage
internal import RaftTypes

/// A named cluster saved by `kvctl login`: its endpoints and trusted CA.
package struct SavedClusterContext: Sendable {
  /// The CA against which node certificates are verified.
  package enum TrustAnchor: Equatable, Sendable {
    /// The system trust store. Also used for plaintext endpoints.
    case system
    /// The cluster's own CA, in PEM.
    case cluster(String)
    /// PEM-encoded CA certificates from a user-specified file.
    case custom(String)
  }

  /// The members' own client addresses as of the last login.
  package struct Members: Equatable, Sendable {
    /// The cluster's `fullName`, which includes its recovery epoch.
    let cluster: String
    let endpoints: [Endpoint]
  }

  private static let files = ["endpoints", "members", "cluster-ca.pem", "ca.pem"]

  package let name: String
  package let endpoints: [Endpoint]
  package let trust: TrustAnchor

  package init(name: String, endpoints: [Endpoint], trust: TrustAnchor) throws(CommandFailure) {
    try Self.check(name)
    (self.name, self.endpoints, self.trust) = (name, endpoints, trust)
  }

  /// Reads a saved context.
  package init(named name: String) throws(CommandFailure) {
    try Self.check(name)
    let directory = (Self.parent ?? "") + "/" + name
    let file = directory + "/endpoints"
    let words = try UserConfigDirectory.lines(of: file).flatMap(\.self)
    let endpoints = try words.map { word throws(CommandFailure) in
      guard let endpoint = Endpoint(word) else {
        throw CommandFailure(
          "\(file): \(word.prefix(80).debugDescription) is not an endpoint such as "
            + "https://10.0.0.1:7379; correct it, or repeat kvctl login URL", status: .usage)
      }
      return endpoint
    }
    guard !endpoints.isEmpty else {
      throw CommandFailure(
        "context \(name) not found; list contexts with kvctl context ls, or create one with "
          + "kvctl login URL", status: .usage)
    }
    let own = try UserConfigDirectory.read(directory + "/cluster-ca.pem")
    let custom = try UserConfigDirectory.read(directory + "/ca.pem")
    let trust = own.map(TrustAnchor.cluster) ?? custom.map(TrustAnchor.custom)
    try self.init(name: name, endpoints: endpoints, trust: trust ?? .system)
  }

  private static func check(_ name: String) throws(CommandFailure) {
    let isPlain = name.allSatisfy { $0.isLetter || $0.isNumber || "._-:".contains($0) }
    guard isPlain, (1...253).contains(name.utf8.count), name.first != "." else {
      throw CommandFailure(
        "'\(name)' is not a valid context name: use letters, digits and . _ - :", status: .usage)
    }
  }

  private static var parent: String? { UserConfigDirectory.path.map { $0 + "/contexts" } }
  private static var currentFile: String? { UserConfigDirectory.path.map { $0 + "/context" } }

  package static var names: [String] {
    (parent.flatMap { try? PosixFileSystem(root: $0, access: .readOnly).list("") } ?? []).sorted()
  }

  /// The name of the context that commands use by default.
  package static var current: String? {
    get throws(CommandFailure) {
      // Keep all words, so that a file with extra text yields an invalid name and thus an error.
      let words = try UserConfigDirectory.lines(of: currentFile).joined()
      return words.isEmpty ? nil : words.joined(separator: " ")
    }
  }

  /// Sets the current context. With nil, commands use this machine's cluster.
  package static func use(_ name: String?) throws(CommandFailure) {
    try UserConfigDirectory.write(
      name.map { $0 + "\n" } ?? "", to: UserConfigDirectory.make() + "/context")
  }

  /// The endpoints as URLs.
  package var urls: [String] { endpoints.map { ($0.isSecure ? "https://" : "http://") + "\($0)" } }

  /// Saves the context and makes it the current one.
  package func save() throws(CommandFailure) {
    let directory = try UserConfigDirectory.make("contexts", name)
    for file in Self.files { unlink("\(directory)/\(file)") }
    switch trust {
    case .system: break
    case .cluster(let text): try UserConfigDirectory.write(text, to: directory + "/cluster-ca.pem")
    case .custom(let text): try UserConfigDirectory.write(text, to: directory + "/ca.pem")
    }
    try UserConfigDirectory.write(urls.map { $0 + "\n" }.joined(), to: directory + "/endpoints")
    try Self.use(name)
  }

  /// The members' addresses saved by the last login, or nil if there are none.
  package var members: Members? {
    let lines = try? UserConfigDirectory.lines(of: "\(Self.parent ?? "")/\(name)/members")
      .map { $0.joined(separator: " ") }
    guard let lines, let cluster = lines.first else { return nil }
    return Members(
      cluster: cluster, endpoints: lines.dropFirst().compactMap { Endpoint($0) })
  }

  package func saveMembers(of status: ClusterStatus) throws(CommandFailure) {
    let lines = [status.cluster.fullName] + status.nodes.map(\.clientAddress)
    try UserConfigDirectory.write(
      lines.map { $0 + "\n" }.joined(), to: UserConfigDirectory.make("contexts", name) + "/members")
  }

  /// Deletes the context and its login token.
  package func remove() throws(CommandFailure) {
    try LoginTokenFile.save(nil, for: endpoints)
    if try Self.current == name { try Self.use(nil) }
    let directory = (Self.parent ?? "") + "/" + name
    for file in Self.files { unlink("\(directory)/\(file)") }
    rmdir(directory)
  }

  /// Configures `dialer` with this context's trusted CA and the given client certificate.
  package func activate(certificate: String?, key: String?, dialer: Dialer) throws(CommandFailure) {
    guard endpoints.contains(where: \.isSecure) else { return }
    var base = ClientEncryption()
    switch trust {
    case .system: break
    case .cluster(let text): base = ClientEncryption(clusterCA: text)
    case .custom(let text): base.authority = text
    }
    dialer.encrypt(
      try ClientCertificates(ca: nil, certificate: certificate, key: key, defaults: base))
  }
}

extension SavedClusterContext.TrustAnchor {
  /// Determines which CA signed the certificate of the node at `endpoint`.
  ///
  /// - Parameter confirm: throws unless the user trusts a CA with this fingerprint.
  package init(
    at endpoint: Endpoint, fingerprint: String?, confirm: (String) throws -> Void
  ) async throws {
    let presented = try await ServerCertificateFetcher.fetch(
      endpoint, serverName: CertificateAuthority.clusterName, within: .seconds(5))
    let offered = presented.dropFirst().compactMap(CACertificate.init(der:))
    if let fingerprint {
      let wanted = fingerprint.lowercased().filter { $0 != ":" }
      guard let found = try offered.first(where: { try $0.fingerprint == wanted }) else {
        throw CommandFailure(
          "\(endpoint) does not have a CA with that fingerprint: compare it with kvctl ca show on "
            + "a member; no password was sent")
      }
      self = .cluster(try found.text)
    } else if await Self.isTrustedBySystem(endpoint) {
      self = .system
    } else if let first = offered.first {
      try confirm(first.fingerprint)
      self = .cluster(try first.text)
    } else {
      throw CommandFailure(
        "\(endpoint) does not present its CA certificate; specify the CA file with --cacert")
    }
  }

  private static func isTrustedBySystem(_ endpoint: Endpoint) async -> Bool {
    let client = KeyValueClient(ClientConfiguration(endpoints: [endpoint], deadline: .seconds(1)))
    return await client.isReachable()
  }
}

extension ClientEncryption {
  /// Trusts the cluster's own CA. Nodes may present a different certificate to other clients, so
  /// SNI is used to request the certificate that this CA signed.
  init(clusterCA: String) {
    self.init(authority: clusterCA)
    serverName = CertificateAuthority.clusterName
  }
}
