package import AdminSupport
internal import Certificates
internal import Glibc
package import KeyValueClient
internal import PosixStorage

/// A cluster that `kvctl login` has saved under a name: its endpoints, and whom to trust there.
package struct ClusterContext: Sendable {
  /// Who signs the certificates of the nodes.
  package enum Trust: Equatable, Sendable {
    /// A CA that this machine trusts; or nobody, for plaintext endpoints.
    case system
    /// The cluster's own CA, in PEM.
    case cluster(String)
    /// The CAs of a file that the user has named, in PEM.
    case given(String)
  }

  package let name: String
  package let endpoints: [Endpoint]
  package let trust: Trust

  package init(name: String, endpoints: [Endpoint], trust: Trust) throws(CommandFailure) {
    try Self.check(name)
    (self.name, self.endpoints, self.trust) = (name, endpoints, trust)
  }

  /// Reads a saved context.
  package init(named name: String) throws(CommandFailure) {
    try Self.check(name)
    let folder = (Self.parent ?? "") + "/" + name
    let endpoints = (UserDirectory.read(folder + "/endpoints") ?? "").split(separator: "\n")
      .compactMap { Endpoint($0) }
    guard !endpoints.isEmpty else {
      throw CommandFailure(
        "context \(name) not found; list contexts with kvctl context ls, or create one with "
          + "kvctl login URL", status: .usage)
    }
    let trust =
      UserDirectory.read(folder + "/cluster-ca.pem").map(Trust.cluster)
      ?? UserDirectory.read(folder + "/ca.pem").map(Trust.given)
    try self.init(name: name, endpoints: endpoints, trust: trust ?? .system)
  }

  private static func check(_ name: String) throws(CommandFailure) {
    let isPlain = name.allSatisfy { $0.isLetter || $0.isNumber || "._-:".contains($0) }
    guard isPlain, (1...253).contains(name.utf8.count), name.first != "." else {
      throw CommandFailure(
        "'\(name)' is not a valid context name: use letters, digits and . _ - :", status: .usage)
    }
  }

  private static var parent: String? { UserDirectory.path.map { $0 + "/contexts" } }
  private static var currentFile: String? { UserDirectory.path.map { $0 + "/context" } }

  package static var names: [String] {
    (parent.flatMap { try? PosixFileSystem(root: $0, access: .readOnly).list("") } ?? []).sorted()
  }

  /// The context that commands use unless they are told otherwise.
  package static var current: String? {
    currentFile.flatMap(UserDirectory.read)?.split(separator: "\n").first.map(String.init)
  }

  /// With nil, commands use this machine's cluster again.
  package static func use(_ name: String?) throws(CommandFailure) {
    try UserDirectory.write(name.map { $0 + "\n" } ?? "", to: UserDirectory.make() + "/context")
  }

  /// The endpoints as they are typed.
  package var urls: [String] { endpoints.map { ($0.isSecure ? "https://" : "http://") + "\($0)" } }

  /// Saves it, and makes it the current one.
  package func save() throws(CommandFailure) {
    let folder = try UserDirectory.make("contexts", name)
    for file in ["endpoints", "cluster-ca.pem", "ca.pem"] { unlink("\(folder)/\(file)") }
    switch trust {
    case .system: break
    case .cluster(let text): try UserDirectory.write(text, to: folder + "/cluster-ca.pem")
    case .given(let text): try UserDirectory.write(text, to: folder + "/ca.pem")
    }
    try UserDirectory.write(urls.map { $0 + "\n" }.joined(), to: folder + "/endpoints")
    try Self.use(name)
  }

  /// Deletes it, and its login token.
  package func remove() throws(CommandFailure) {
    try LoginFile.keep(nil, for: endpoints)
    if Self.current == name { try Self.use(nil) }
    let folder = (Self.parent ?? "") + "/" + name
    for file in ["endpoints", "cluster-ca.pem", "ca.pem"] { unlink("\(folder)/\(file)") }
    rmdir(folder)
  }

  /// Makes `dialer` verify nodes as the context says.
  package func activate(certificate: String?, key: String?, dialer: Dialer) throws(CommandFailure) {
    guard endpoints.contains(where: \.isSecure) else { return }
    var base = ClientEncryption()
    switch trust {
    case .system: break
    case .cluster(let text): base = ClientEncryption(clusterCA: text)
    case .given(let text): base.authority = text
    }
    dialer.encrypt(
      try ClientCertificates(authority: nil, certificate: certificate, key: key, beside: base))
  }
}

extension ClusterContext.Trust {
  /// Finds out who signs the certificate of the node at `endpoint`.
  ///
  /// - Parameter confirm: throws unless the user trusts a CA with this fingerprint.
  package init(
    at endpoint: Endpoint, fingerprint: String?, confirm: (String) throws -> Void
  ) async throws {
    let shown = try await ShownCertificates.ask(
      endpoint, serverName: Authority.clusterName, within: .seconds(5))
    let offered = shown.dropFirst().compactMap(TrustedAuthority.init(der:))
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
  /// Trusts the nodes of the cluster with this CA, whatever they show to other clients.
  init(clusterCA: String) {
    self.init(authority: clusterCA)
    serverName = Authority.clusterName
  }
}
