import Certificates
import ClientProtocol
import ClientServices
import Determinism
import FoundationEssentials
import HTTPAPI
import NIOCore
import NIOPosix
import NodeRuntime

/// Provides TLS for client connections and identifies users by their certificates. Each I/O
/// thread has its own.
final class ClientListenerTLS: ClientTLSProvider {
  let allowsPlaintext: Bool
  var requiresClientCertificate: Bool { options.clientAuth == .required }
  private let certificates: NodeCertificates
  private let options: TLSOptions
  private let link: ReplicaLink
  private let handshakes: HandshakeScheduler
  private let membership: @Sendable () -> UInt64
  private var loop: any EventLoop { link.loop }
  /// Called with the events that result from a CA update.
  var report: ([NodeCertificates.Event]) -> Void = { _ in }

  /// - Parameter membership: returns the log index of this node's current membership. Called on the
  ///   replica loop.
  init(
    _ certificates: NodeCertificates, _ options: TLSOptions, servesPlain: Bool,
    for worker: IOWorker, membership: @escaping @Sendable () -> UInt64
  ) {
    self.certificates = certificates
    self.options = options
    self.allowsPlaintext = servesPlain
    self.membership = membership
    link = worker.link
    handshakes = worker.handshakes
  }

  func makeTLSHandler(
    named name: String, isPreferred: Bool, onQueueChange: @escaping (QueuedTLSInput?) -> Void
  ) -> any ChannelHandler {
    let handler = certificates.makeClientPortHandler(
      named: name, scheduler: handshakes, isPreferred: isPreferred)
    handler.onQueueChange = {
      onQueueChange($0.isQueued ? ($0.isStarted ? .possibleRequest : .clientHello) : nil)
    }
    return handler
  }

  func certificate(on channel: any Channel) -> Credential? {
    // A node certificate grants no access on the client port.
    guard case .user(let name, let creation)? = NodeCertificates.identity(on: channel)?.identity
    else { return nil }
    return .certificate(name, creation: creation)
  }

  func issueCertificate(
    to user: String, creation: UInt64, validity: TimeSpan,
    _ completion: @escaping Completion<UserCertificate>
  ) {
    let (directory, now) = (options.directory, Date())
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
      let ca = try directory.caForUsers()
      let seconds = TimeInterval(validity.milliseconds) / 1000
      let pair = try ca.issue(to: .user(user, creation: creation), at: now, validity: seconds)
      let expiry = UInt64(min(now + seconds, ca.expiry).timeIntervalSince1970) * 1000
      return UserCertificate(certificate: try pair.chainText, key: pair.keyText, expiry: expiry)
    }.assumeIsolated().whenComplete { completion($0.mapError { .badRequest("\($0)") }) }
  }

  func redeemJoinToken(
    _ secret: String, _ completion: @escaping (Result<NodeEnrollment, ClientError>) -> Void
  ) {
    link.perform(
      { [membership] finish in finish(membership()) },
      { (since: UInt64) in self.redeem(secret, since: since, completion) })
  }

  private func redeem(
    _ secret: String, since: UInt64,
    _ completion: @escaping (Result<NodeEnrollment, ClientError>) -> Void
  ) {
    let directory = options.directory
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) { () throws -> NodeEnrollment? in
      guard let secret = JoinToken.secret(secret),
        let node = try directory.redeem(secret, at: Date()), let ca = try directory.exportCA()
      else { return nil }
      return NodeEnrollment(
        node: node, membershipIndex: since, certificate: ca.certificate, key: ca.key)
    }.assumeIsolated().whenComplete { result in
      switch result {
      case .success(let enrollment?): completion(.success(enrollment))
      case .success(nil): completion(.failure(Self.rejection))
      case .failure(let error):
        completion(
          .failure(
            ClientError(.internalError, "\(error)", outcome: .notApplied, retryable: false)))
      }
    }
  }

  func updateCA(_ text: String, signature: String, _ completion: @escaping (ClientError?) -> Void) {
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [certificates] in
      try certificates.apply(CARotationStep(text: text, signature: signature), at: Date())
    }.assumeIsolated().whenComplete { [report] result in
      switch result {
      case .success(let notes):
        report(notes)
        completion(nil)
      case .failure(let error): completion(.badRequest("\(error)"))
      }
    }
  }

  private static let rejection = ClientError(
    .badRequest,
    "the join token was already used or has expired; create a new one with kvctl member token",
    outcome: .notApplied, retryable: false)
}
