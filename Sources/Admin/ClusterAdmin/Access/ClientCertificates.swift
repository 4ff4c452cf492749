package import AdminSupport
package import Certificates
package import FoundationEssentials
package import KeyValueClient
internal import Synchronization

/// kvctl's TLS material as it is now. It is asked for at each new connection, because a watch or a
/// lock can outlive a certificate.
package final class ClientCertificates: Sendable {
  private let load: @Sendable (_ previous: ClientEncryption, Date) throws -> ClientEncryption
  private let latest: Mutex<ClientEncryption>

  /// Settings that never change.
  package init(_ fixed: ClientEncryption) {
    latest = Mutex(fixed)
    load = { previous, _ in previous }
  }

  /// From PEM files, which may be replaced at any time. Throws unless they are usable now.
  /// - Parameter base: whom to trust if there is no `authority`.
  package init(
    authority: String?, certificate: String?, key: String?,
    beside base: ClientEncryption = ClientEncryption()
  ) throws(CommandFailure) {
    if let half = certificate ?? key, certificate == nil || key == nil {
      let missing = key == nil ? "--key or QUOIN_KEY" : "--cert or QUOIN_CERT"
      throw CommandFailure(
        "a client certificate and its private key are both required, but only \(half) was "
          + "specified; add "
          + missing, status: .usage)
    }
    var first = base
    first.authority = try authority.map(TextInput.contents) ?? base.authority
    (first.certificate, first.key) = (
      try certificate.map(TextInput.contents), try key.map(TextInput.contents)
    )
    if let problem = Encryption.problem(with: first) {
      let files = [authority, certificate, key].compactMap { $0 }.joined(separator: ", ")
      throw CommandFailure("\(problem): check \(files)")
    }
    latest = Mutex(first)
    load = { previous, _ in
      var next = previous
      next.authority = try Self.reread(authority) ?? previous.authority
      next.certificate = try Self.reread(certificate) ?? previous.certificate
      next.key = try Self.reread(key) ?? previous.key
      return next
    }
  }

  /// From a node's directory. Whoever can read the CA's key can do everything, and so connects as
  /// root, with a short-lived certificate that is never stored.
  package init(of folder: CertificateFolder, at now: Date) throws {
    latest = Mutex(try Self.issue(from: folder, at: now))
    let issued = Mutex(now)
    load = { previous, now in
      try issued.withLock { issued in
        // In either direction, because the clock may be set back.
        let isOld = abs(now.timeIntervalSince(issued)) >= Limits.certificateReuse
        guard try isOld || TextInput.contents(of: folder.authorityFile) != previous.authority else {
          return previous
        }
        let renewed = try Self.issue(from: folder, at: now)
        issued = now
        return renewed
      }
    }
  }

  /// Root's, from the CA itself.
  package convenience init(rootOf authority: Authority) throws {
    let trusted = try TrustedAuthority(authority).text
    self.init(try Self.root(by: authority, trusting: trusted, at: Date()))
  }

  /// While files are missing or only half replaced, the last usable ones stay in use.
  func current(at now: Date = Date()) -> ClientEncryption {
    latest.withLock { latest in
      if let found = try? load(latest, now), found != latest, Encryption.problem(with: found) == nil
      {
        latest = found
      }
      return latest
    }
  }

  private static func reread(_ path: String?) throws(CommandFailure) -> String? {
    guard let path, InputFile.canBeReread(path) else { return nil }
    return try TextInput.contents(of: path)
  }

  private static func issue(from folder: CertificateFolder, at now: Date) throws -> ClientEncryption
  {
    try root(
      by: try? folder.authority(), trusting: TextInput.contents(of: folder.authorityFile), at: now)
  }

  private static func root(
    by authority: Authority?, trusting trusted: String, at now: Date
  ) throws -> ClientEncryption {
    var found = ClientEncryption(clusterCA: trusted)
    if let authority {
      let root = try authority.issue(to: .user("root"), at: now, life: Limits.certificateLifetime)
      found.certificate = try root.chainText
      found.key = root.keyText
    }
    return found
  }
}
