package import AdminSupport
package import Certificates
internal import FoundationEssentials
package import KeyValueClient
internal import Synchronization

/// Provides kvctl's current TLS material. It is reloaded for each new connection, because a watch
/// or a lock can outlive a certificate.
package final class ClientCertificates: Sendable {
  private let load: @Sendable (_ previous: ClientEncryption) throws -> ClientEncryption
  private let latest: Mutex<ClientEncryption>

  /// Uses fixed TLS settings that are never reloaded.
  package init(_ fixed: ClientEncryption) {
    latest = Mutex(fixed)
    load = { previous in previous }
  }

  /// Loads PEM files, which may be replaced at any time. Throws unless they are usable now.
  /// - Parameter base: the trust settings to use if `ca` is nil.
  package init(
    ca: String?, certificate: String?, key: String?,
    defaults base: ClientEncryption = ClientEncryption()
  ) throws(CommandFailure) {
    if let givenFile = certificate ?? key, certificate == nil || key == nil {
      let missing = key == nil ? "--key or QUOIN_KEY" : "--cert or QUOIN_CERT"
      throw CommandFailure(
        "a client certificate and its private key are both required, but only \(givenFile) was "
          + "specified; add "
          + missing, status: .usage)
    }
    var first = base
    first.authority = try ca.map(TextFileReader.contents) ?? base.authority
    (first.certificate, first.key) = (
      try certificate.map(TextFileReader.contents), try key.map(TextFileReader.contents)
    )
    if let problem = TLSConnector.problem(with: first) {
      let files = [ca, certificate, key].compactMap { $0 }.joined(separator: ", ")
      throw CommandFailure("\(problem): check \(files)")
    }
    latest = Mutex(first)
    load = { previous in
      var next = previous
      next.authority = try Self.reread(ca) ?? previous.authority
      next.certificate = try Self.reread(certificate) ?? previous.certificate
      next.key = try Self.reread(key) ?? previous.key
      return next
    }
  }

  /// Uses the CA in a node's certificate directory to issue a client certificate for
  /// the user root. The certificate is never stored. This grants no extra privilege, because anyone
  /// who can read the CA's key already has full control of the cluster.
  package init(of directory: CertificateDirectory) throws {
    let trusted = try TextFileReader.contents(of: directory.caFile)
    latest = Mutex(try Self.root(by: try? directory.ca(), trusting: trusted))
    let issuedWith = Mutex(trusted)
    load = { previous in
      try issuedWith.withLock { earlier in
        let trusted = try TextFileReader.contents(of: directory.caFile)
        guard trusted != earlier || previous.certificate == nil else { return previous }
        let renewed = try Self.root(by: try? directory.ca(), trusting: trusted)
        earlier = trusted
        return renewed
      }
    }
  }

  /// Issues a certificate for the user root directly from the CA.
  package convenience init(rootOf ca: CertificateAuthority) throws {
    let trusted = try CACertificate(ca).text
    self.init(try Self.root(by: ca, trusting: trusted))
  }

  /// Reloads and returns the TLS settings. If the files are missing or only partly replaced,
  /// returns the last valid settings.
  func current() -> ClientEncryption {
    latest.withLock { latest in
      if let found = try? load(latest), found != latest,
        TLSConnector.problem(with: found) == nil
      {
        latest = found
      }
      return latest
    }
  }

  private static func reread(_ path: String?) throws(CommandFailure) -> String? {
    guard let path, InputFile.canBeReread(path) else { return nil }
    return try TextFileReader.contents(of: path)
  }

  private static func root(by ca: CertificateAuthority?, trusting trusted: String) throws
    -> ClientEncryption
  {
    var found = ClientEncryption(clusterCA: try CACertificate.backdated(trusted))
    if let ca {
      // It lasts as long as the CA, because this machine's clock may be far behind the others.
      let root = try ca.issue(to: .user("root"), at: ca.expiry)
      found.certificate = try root.chainText
      found.key = root.keyText
    }
    return found
  }
}
