internal import Crypto
internal import FoundationEssentials
internal import NIOSSL
internal import Synchronization

/// An NIOSSL context, and the chains behind the session tickets that it has issued.
///
/// BoringSSL verifies nothing when a session resumes, and NIOSSL then exposes only the leaf
/// certificate. Tickets are valid only in the context that issued them, so replacing the context
/// revokes them all.
final class SessionContext: Sendable {
  enum Role: Sendable { case clientPort, peerPort, peerDialer }

  private struct Sessions {
    /// By the hash of the leaf certificate.
    var chains: [SHA256Digest: VerifiedChain] = [:]
    var earliestExpiry = Date.distantFuture
  }

  let ssl: NIOSSLContext
  let role: Role
  let trust: TLSContexts.Trust
  private let sessions = Mutex(Sessions())

  init(_ settings: TLSConfiguration, _ role: Role, _ trust: TLSContexts.Trust) throws {
    (ssl, self.role, self.trust) = (try NIOSSLContext(configuration: settings), role, trust)
  }

  /// The chain of a completed handshake, or nil if it resumed a session whose chain is unknown.
  /// - Parameter path: the certificates that BoringSSL verified in it; empty if it resumed a
  ///   session.
  func chain(of leaf: NIOSSLCertificate, path: [NIOSSLCertificate]) throws -> VerifiedChain? {
    let (key, trusted) = (SHA256.hash(data: try leaf.toDERBytes()), trust.authorities(for: role))
    guard let expiry = path.map(\.expiry).min() else { return sessions.withLock { $0.chains[key] } }
    let used = try path.map { VerifiedChain.authority(try $0.toDERBytes()) }
    let chain = VerifiedChain(expiry: expiry, authorities: Set(used.filter(trusted.contains)))
    sessions.withLock {
      if $0.chains.count < Limits.sessionChains { $0.chains[key] = chain }
      $0.earliestExpiry = min($0.earliestExpiry, chain.expiry)
    }
    return chain
  }

  /// Whether to replace this context. A client whose ticket is revoked falls back to a full
  /// handshake, where it can present a renewed certificate or learn that its own has expired.
  func isStale(at now: Date) -> Bool {
    sessions.withLock { $0.earliestExpiry <= now || $0.chains.count >= Limits.sessionChains }
  }
}
