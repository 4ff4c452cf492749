internal import Crypto
package import FoundationEssentials
package import NIOCore
internal import NIOSSL
internal import NIOTLS
internal import SwiftASN1
internal import Synchronization
internal import X509

/// A node's certificates in use: they follow their files, and are renewed long before they end.
///
/// A connection keeps what it began with, so nothing is interrupted.
package final class NodeCertificates: Sendable {
  /// Something to tell the operator.
  package enum Note: Hashable, Sendable {
    case renewed(until: Date)
    case reloaded
    /// It stops being valid then, and the node cannot renew it.
    case ending(String, Date)
    /// The files cannot be used: what was read before stays in use.
    case unusable(CertificateFault)
  }

  private struct State: Sendable {
    var contents: TLSContents
    var contexts: TLSContexts
    var lastNote: Note?
  }

  private let wishes: TLSWishes
  private let state: Mutex<State>
  /// Held while the files are read or written, which an event loop must not wait for.
  private let files = Mutex(())

  /// Reads everything; fails when anything is missing or damaged.
  package init(_ wishes: TLSWishes, at now: Date) throws(CertificateFault) {
    self.wishes = wishes
    _ = try Self.renew(wishes, since: nil, hosts: [], at: now)
    let contents = try TLSContents(wishes)
    guard contents.soonestEnd > now else {
      throw CertificateFault(
        "the certificate for clients (\(wishes.files?.certificate ?? wishes.folder.path)) has "
          + "expired: replace it")
    }
    state = Mutex(
      State(contents: contents, contexts: try TLSContexts(contents, asking: wishes.asking)))
  }

  /// Looks at the files again, and renews what is due. Reads the disk: not for an event loop.
  ///
  /// - Parameters:
  ///   - since: the membership that this node belongs to now; nil: it does not know.
  ///   - hosts: this node's addresses in that membership.
  /// - Returns: what is new.
  package func refresh(since: UInt64?, hosts: [String] = [], at now: Date) -> [Note] {
    files.withLock { _ in reload(since: since, hosts: hosts, at: now) }
  }

  /// Stores an update of the cluster's CA, and uses it for all later connections.
  package func apply(_ update: AuthorityUpdate, at now: Date) throws(CertificateFault) -> [Note] {
    try files.withLock { _ throws(CertificateFault) in
      try wishes.folder.apply(update)
      state.withLock { $0.lastNote = nil }
      let notes = reload(since: nil, hosts: [], at: now)
      for case .unusable(let fault) in notes { throw fault }
      return notes
    }
  }

  private func reload(since: UInt64?, hosts: [String], at now: Date) -> [Note] {
    var notes: [Note] = []
    do throws(CertificateFault) {
      if let end = try Self.renew(wishes, since: since, hosts: hosts, at: now) {
        notes.append(.renewed(until: end))
      }
      let contents = try TLSContents(wishes)
      guard contents != state.withLock(\.contents) else { return ending(at: now) }
      let contexts = try TLSContexts(contents, asking: wishes.asking)
      state.withLock {
        $0.contents = contents
        $0.contexts = contexts
      }
      return (notes.isEmpty ? [.reloaded] : notes) + ending(at: now)
    } catch {
      return fresh(.unusable(error))
    }
  }

  /// When the first of them stops being valid, the authority's included.
  package var end: Date { state.withLock { min($0.contents.soonestEnd, $0.contents.authorityEnd) } }

  private func ending(at now: Date) -> [Note] {
    guard
      let (name, end) = state.withLock({ $0.contents.ending(before: now + Limits.announcement) })
    else { return [] }
    return fresh(.ending(name, end))
  }

  // Each is said once.
  private func fresh(_ note: Note) -> [Note] {
    state.withLock { state in
      defer { state.lastNote = note }
      return state.lastNote == note ? [] : [note]
    }
  }

  /// Issues a certificate if the node has none that is valid for some time yet, has all its names,
  /// and is from the CA that it signs with.
  private static func renew(
    _ wishes: TLSWishes, since: UInt64?, hosts: [String], at now: Date
  ) throws(CertificateFault) -> Date? {
    guard wishes.folder.isMade else { return nil }
    let old = try wishes.folder.own()
    guard let authority = try wishes.folder.authority() else {
      guard old != nil else {
        throw CertificateFault(
          "\(wishes.folder.path) contains neither a certificate for this node nor the CA's key")
      }
      return nil
    }
    let known = old?.names ?? []
    let needed = wishes.hosts + hosts + [Authority.clusterName]
    // No certificate outlasts its CA, so another one would be no better.
    if let old, old.end > now + Limits.renewal || old.end >= authority.end,
      !old.isPremature(at: now), old.chain.first?.issuer == authority.certificate.subject,
      needed.compactMap(HostName.init).allSatisfy({ known.contains($0.generalName) })
    {
      return nil
    }
    // A starting node does not know its addresses in the membership yet.
    let all = needed + known.compactMap(HostName.text).prefix(Limits.inheritedNames)
    var first: UInt64 = 0
    if case .node(_, let earlier)? = old?.holder { first = earlier }
    let own = try authority.issue(
      to: .node(wishes.node, since: max(first, since ?? 0)),
      hosts: all.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }, at: now)
    try wishes.folder.write(own)
    return own.end
  }

  // MARK: Connections

  /// Encrypts a client's connection.
  package func forClient(on channel: any Channel) -> any ChannelHandler {
    let contexts = state.withLock(\.contexts)
    guard let administrators = contexts.administrators else {
      return NIOSSLServerHandler(context: contexts.clients)
    }
    return ByteToMessageHandler(
      SNIHandler { name in
        channel.eventLoop.makeCompletedFuture {
          let pipeline = channel.pipeline.syncOperations
          let context = name == .hostname(Authority.clusterName) ? administrators : contexts.clients
          let selector = try pipeline.handler(type: ByteToMessageHandler<SNIHandler>.self)
          try pipeline.addHandler(NIOSSLServerHandler(context: context), position: .after(selector))
        }
      })
  }

  /// Whether members can encrypt: the cluster has an authority.
  package var hasAuthority: Bool { state.withLock { $0.contexts.members != nil } }

  private func members() throws(CertificateFault) -> TLSContexts.Members {
    guard let members = state.withLock(\.contexts.members) else {
      throw CertificateFault("the cluster has no CA")
    }
    return members
  }

  /// Encrypts a member's connection, which it dialed.
  package func forMember() throws -> any ChannelHandler {
    NIOSSLServerHandler(context: try members().answering)
  }

  /// Encrypts a connection that this node dials to a member.
  package func toMember() throws -> any ChannelHandler {
    try NIOSSLClientHandler(context: try members().dialing, serverHostname: nil)
  }

  /// Whom the other end's certificate names, once the connection is encrypted; nil: it showed none.
  package static func holder(on channel: any Channel) -> ProvenHolder? {
    guard
      let bytes = try? channel.pipeline.syncOperations.nioSSL_peerCertificate()?.toDERBytes(),
      let holder = CertificateHolder(der: bytes)
    else { return nil }
    let key = (try? Certificate(derEncoded: bytes)).flatMap { P256.Signing.PublicKey($0.publicKey) }
    return ProvenHolder(holder: holder, key: key)
  }

  /// This node's signature of `bytes`; 64 of them.
  package func sign(_ bytes: [UInt8]) -> [UInt8]? {
    let key = state.withLock(\.contents.node?.key)
    return (try? key?.signature(for: bytes)).map { Array($0.rawRepresentation) }
  }
}

/// Who the other end has proven to be.
package struct ProvenHolder: Sendable {
  package let holder: CertificateHolder
  let key: P256.Signing.PublicKey?

  /// Whether it signed `bytes`.
  package func signed(_ bytes: [UInt8], with signature: [UInt8]) -> Bool {
    guard let key, let signature = try? P256.Signing.ECDSASignature(rawRepresentation: signature)
    else { return false }
    return key.isValidSignature(signature, for: bytes)
  }
}
