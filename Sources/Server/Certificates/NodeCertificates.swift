internal import Crypto
package import FoundationEssentials
package import NIOCore
internal import NIOSSL
internal import NIOTLS
internal import SwiftASN1
internal import Synchronization
internal import X509

/// A node's active certificates, reloaded when their files change and renewed well before expiry.
///
/// Existing connections keep their TLS context, and stay open while the remote certificate is
/// valid.
package final class NodeCertificates: Sendable {
  /// A certificate event to log for the operator.
  package enum Event: Hashable, Sendable {
    case renewed(until: Date)
    case reloaded
    /// The named certificate expires at this date, and the node cannot renew it.
    case expiring(String, Date)
    /// The certificate for clients is outside its validity period, as `servingProblem` describes.
    case notServing(String)
    /// A file is invalid, so its previous contents stay in use.
    case unusable(CertificateManagementError)
  }

  private struct State: Sendable {
    var contents: LoadedCertificates
    var contexts: TLSContexts
    var lastEvent: Event?
  }

  private let options: TLSOptions
  private let state: Mutex<State>
  private let monitor: CertificateMonitor
  /// Serializes access to the certificate files. It is separate from the `state` lock, so that
  /// event loops never wait for disk I/O.
  private let files = Mutex(())

  /// Loads the certificates. Throws if any is missing or malformed, but not if one has expired,
  /// because the cluster may need this node's vote.
  ///
  /// - Parameter clock: the time at which a handshake completes.
  package init(
    _ options: TLSOptions, at now: Date, clock: @escaping @Sendable () -> Date = { Date() }
  ) throws(CertificateManagementError) {
    self.options = options
    _ = try Self.renew(options, since: nil, hosts: [], at: now)
    let contents = try LoadedCertificates(options)
    let contexts = try TLSContexts(contents, clientAuth: options.clientAuth)
    state = Mutex(State(contents: contents, contexts: contexts))
    monitor = CertificateMonitor(contexts.trust, clock: clock)
  }

  /// Reloads the files and renews the node certificate if due. Blocks on disk I/O.
  ///
  /// - Parameters:
  ///   - since: the index of this node's current membership, if known.
  ///   - hosts: this node's addresses in that membership.
  /// - Returns: the events not yet reported.
  package func refresh(since: UInt64?, hosts: [String] = [], at now: Date) -> [Event] {
    files.withLock { _ in reload(since: since, hosts: hosts, at: now) }
  }

  private let lastProblem = Mutex<String?>(nil)

  /// Why the latest reload rejected a file, if it did.
  package var reloadProblem: String? { lastProblem.withLock { $0 } }

  /// Why a file that client connections need has not loaded yet, if one has not.
  package var missingFile: String? { state.withLock(\.contents.missingFile)?.description }

  /// Stores an update of the cluster's CA, and uses it for all later connections.
  package func apply(_ update: CARotationStep, at now: Date) throws(CertificateManagementError)
    -> [Event]
  {
    try files.withLock { _ throws(CertificateManagementError) in
      try options.directory.apply(update)
      state.withLock { $0.lastEvent = nil }
      let events = reload(since: nil, hosts: [], at: now)
      for case .unusable(let error) in events { throw error }
      return events
    }
  }

  private func reload(since: UInt64?, hosts: [String], at now: Date) -> [Event] {
    var events: [Event] = []
    do throws(CertificateManagementError) {
      let old = state.withLock { $0 }
      if old.contexts.isStale(at: now) { try use(old.contents) }
      if let expiry = try Self.renew(options, since: since, hosts: hosts, at: now) {
        events.append(.renewed(until: expiry))
      }
      var problem: CertificateManagementError?
      let contents = try LoadedCertificates(options, previous: (old.contents, now)) { error in
        problem = problem.map { CertificateManagementError("\($0); \(error)") } ?? error
      }
      if contents != old.contents {
        try use(contents)
        if events.isEmpty { events = [.reloaded] }
      }
      lastProblem.withLock { [problem] in $0 = problem.map { "\($0)" } }
      return events + (problem.map { deduplicated(.unusable($0)) } ?? expiryWarnings(at: now))
    } catch {
      lastProblem.withLock { $0 = "\(error)" }
      return deduplicated(.unusable(error))
    }
  }

  private func use(_ contents: LoadedCertificates) throws(CertificateManagementError) {
    let contexts = try TLSContexts(contents, clientAuth: options.clientAuth)
    state.withLock {
      ($0.contents, $0.contexts) = (contents, contexts)
      monitor.update(contexts.trust)
    }
  }

  /// Why clients reject this node's certificate at `now`, and the remedy, as a predicate whose
  /// subject is the node. Nil if the certificate's dates are valid.
  package func servingProblem(at now: Date) -> String? {
    state.withLock(\.contents).presented.problem(at: now).map {
      "has a certificate for clients that \($0), so it avoids leading; check the clock, or replace "
        + (options.files?.certificate ?? "the certificates in \(options.directory.path)")
    }
  }

  /// The earliest expiry of any certificate, including the CA.
  package var expiry: Date {
    state.withLock { min($0.contents.earliestExpiry, $0.contents.caExpiry) }
  }

  private func expiryWarnings(at now: Date) -> [Event] {
    if let problem = servingProblem(at: now) { return deduplicated(.notServing(problem)) }
    guard
      let (name, expiry) = state.withLock({
        $0.contents.expiring(before: now + Limits.expiryWarningWindow)
      })
    else {
      state.withLock { $0.lastEvent = nil }
      return []
    }
    return deduplicated(.expiring(name, expiry))
  }

  // Suppresses consecutive identical events.
  private func deduplicated(_ event: Event) -> [Event] {
    state.withLock { state in
      defer { state.lastEvent = event }
      return state.lastEvent == event ? [] : [event]
    }
  }

  /// Issues a new node certificate if the current one is missing, is near expiry, does not cover a
  /// required host name, or was issued by another CA.
  private static func renew(
    _ options: TLSOptions, since: UInt64?, hosts: [String], at now: Date
  ) throws(CertificateManagementError) -> Date? {
    guard options.directory.hasCA else { return nil }
    let old = try options.directory.nodeCertificate()
    guard let ca = try options.directory.ca() else {
      guard old != nil else {
        throw CertificateManagementError(
          "\(options.directory.path) contains neither a certificate for this node nor the CA's key")
      }
      return nil
    }
    let known = old?.names ?? []
    let needed = options.hosts + hosts + [CertificateAuthority.clusterName]
    // Skip renewal if the current certificate is still suitable. This includes a certificate that
    // is near expiry only because its CA is, since a new certificate could not be valid any longer.
    if let old, old.expiry > now + Limits.renewalWindow || old.expiry >= ca.expiry,
      !old.isNotYetValid(at: Limits.validityStart),
      old.chain.first?.issuer == ca.certificate.subject,
      needed.compactMap(SubjectAltName.init).allSatisfy({ known.contains($0.generalName) })
    {
      return nil
    }
    // Keep the old certificate's host names, because a starting node has not yet loaded its
    // advertised addresses from the membership.
    let all = needed + known.compactMap(SubjectAltName.text).prefix(Limits.inheritedNames)
    var first: UInt64 = 0
    if case .node(_, let earlier)? = old?.identity { first = earlier }
    let issued = try ca.issue(
      to: .node(options.node, since: max(first, since ?? 0)),
      hosts: all.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }, at: now,
      // By a clock that is behind, the new certificate could be expired for all other nodes.
      validity: max(Limits.nodeValidity, old?.expiry.timeIntervalSince(now) ?? 0))
    try options.directory.write(issued)
    return issued.expiry
  }

  // MARK: Connections

  /// The handler that starts TLS on an accepted client connection.
  /// - Parameter name: the name that the TLS handler gets in the pipeline.
  package func makeClientPortHandler(
    named name: String, scheduler: HandshakeScheduler, isPreferred: Bool = false
  ) -> ScheduledHandshakeHandler {
    ScheduledHandshakeHandler(scheduler, isPreferred: isPreferred) { [self] hello, context in
      let contexts = state.withLock(\.contexts)
      guard let administrators = contexts.administrators else {
        return CertificateCheckHandler(contexts.clients, monitor, tlsName: name)
      }
      guard let server = Self.serverName(in: hello, context) else { return nil }
      let isAdministrator = server == .hostname(CertificateAuthority.clusterName)
      return CertificateCheckHandler(
        isAdministrator ? administrators : contexts.clients, monitor, tlsName: name)
    }
  }

  /// The server name in a ClientHello, or nil if its first record is incomplete.
  ///
  /// `SNIHandler` serves only as a parser. In the pipeline it would pass the ClientHello on in a
  /// later task, outside the scheduler's budget.
  private static func serverName(
    in hello: ByteBuffer, _ context: ChannelHandlerContext
  ) -> SNIResult? {
    var (hello, result) = (hello, SNIResult?.none)
    let parser = SNIHandler {
      result = $0
      // Success would make the parser remove `context` from the pipeline.
      return context.eventLoop.makeFailedFuture(ChannelError.operationUnsupported)
    }
    _ = parser.decode(context: context, buffer: &hello)
    return result
  }

  /// Whether the cluster has a CA, which peer TLS requires.
  package var hasCA: Bool { state.withLock { $0.contexts.members != nil } }

  private func members() throws(CertificateManagementError) -> TLSContexts.PeerContexts {
    guard let members = state.withLock(\.contexts.members) else {
      throw CertificateManagementError("the cluster has no CA")
    }
    return members
  }

  /// The handler that starts TLS on an accepted peer connection.
  package func makePeerServerHandler(
    scheduler: HandshakeScheduler, isPreferred: Bool
  ) throws -> any ChannelHandler {
    let server = try members().server
    return ScheduledHandshakeHandler(scheduler, isPreferred: isPreferred) { [monitor] _, _ in
      CertificateCheckHandler(server, monitor)
    }
  }

  /// The TLS handler for an outgoing peer connection.
  package func makePeerClientHandler() throws -> any ChannelHandler {
    CertificateCheckHandler(try members().client, monitor)
  }

  /// Closes the connections whose remote certificate has expired or lost its CA. Does not block.
  /// - Returns: the number of client connections among them.
  package func closeInvalidConnections(at now: Date) -> Int { monitor.closeInvalid(at: now) }

  /// Whether a peer connection should be replaced, because of the certificate at either end.
  package func isOutdated(_ channel: any Channel) -> Bool { monitor.isOutdated(channel) }

  /// The identity in the remote certificate after the TLS handshake, or nil if none was presented.
  package static func identity(on channel: any Channel) -> VerifiedIdentity? {
    guard
      let bytes = try? channel.pipeline.syncOperations.nioSSL_peerCertificate()?.toDERBytes(),
      let identity = CertificateIdentity(der: bytes)
    else { return nil }
    return VerifiedIdentity(identity: identity, certificate: bytes)
  }

  /// This node's 64-byte signature of `bytes`.
  package func sign(_ bytes: [UInt8]) -> [UInt8]? {
    let key = state.withLock(\.contents.node?.key)
    return (try? key?.signature(for: bytes)).map { Array($0.rawRepresentation) }
  }
}

/// The identity and public key from a verified TLS peer certificate.
package struct VerifiedIdentity: Sendable {
  package let identity: CertificateIdentity
  /// In DER. It is parsed on demand, because few connections ever need the key.
  package let certificate: [UInt8]

  /// Whether `signature` is this peer's signature of `bytes`.
  package func verify(_ bytes: [UInt8], with signature: [UInt8]) -> Bool {
    guard let parsed = try? Certificate(derEncoded: certificate),
      let key = P256.Signing.PublicKey(parsed.publicKey),
      let signature = try? P256.Signing.ECDSASignature(rawRepresentation: signature)
    else { return false }
    return key.isValidSignature(signature, for: bytes)
  }
}
