import Certificates
import ClientProtocol
import Foundation
import HTTPAPI
import NIOCore
import NIOPosix

/// Encrypts what clients say, and knows their certificates.
final class ClientEncryption: ClientSecurity {
  let servesPlain: Bool
  var needsName: Bool { wishes.asking == .required }
  private let certificates: NodeCertificates
  private let wishes: TLSWishes
  private let loop: any EventLoop
  private let membership: () -> UInt64
  /// Receives what an update of the CA has changed.
  var report: ([NodeCertificates.Note]) -> Void = { _ in }

  /// - Parameter membership: the index of the one that this node knows.
  init(
    _ certificates: NodeCertificates, _ wishes: TLSWishes, servesPlain: Bool,
    on loop: any EventLoop, membership: @escaping () -> UInt64
  ) {
    self.certificates = certificates
    self.wishes = wishes
    self.servesPlain = servesPlain
    self.loop = loop
    self.membership = membership
  }

  func encryption(for channel: any Channel) -> any ChannelHandler {
    certificates.forClient(on: channel)
  }

  func callerName(on channel: any Channel) -> String? {
    // A node is no user: its certificate opens nothing here.
    guard case .user(let name)? = NodeCertificates.holder(on: channel)?.holder else { return nil }
    return name
  }

  func letIn(_ secret: String, _ take: @escaping (Result<Enrollment, ClientError>) -> Void) {
    let (folder, since) = (wishes.folder, membership())
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) { () throws -> Enrollment? in
      guard let secret = JoinToken.secret(secret),
        let node = try folder.redeem(secret, at: Date()), let authority = try folder.handedOn()
      else { return nil }
      return Enrollment(
        node: node, since: since, certificate: authority.certificate, key: authority.key)
    }.assumeIsolated().whenComplete { result in
      switch result {
      case .success(let given?): take(.success(given))
      case .success(nil): take(.failure(Self.refusal))
      case .failure(let fault):
        take(
          .failure(
            ClientError(.internalError, "\(fault)", outcome: .notApplied, retryable: false)))
      }
    }
  }

  func updateCA(_ text: String, signature: String, _ completion: @escaping (ClientError?) -> Void) {
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [certificates] in
      try certificates.apply(AuthorityUpdate(text: text, signature: signature), at: Date())
    }.assumeIsolated().whenComplete { [report] result in
      switch result {
      case .success(let notes):
        report(notes)
        completion(nil)
      case .failure(let fault): completion(.badRequest("\(fault)"))
      }
    }
  }

  private static let refusal = ClientError(
    .badRequest,
    "the join token was already used or has expired; create a new one with kvctl member token",
    outcome: .notApplied, retryable: false)
}
