import Certificates
import NIOCore
import PeerSockets
import RaftTypes

/// Provides mutual TLS for connections between members.
final class PeerTLSProvider: PeerSecurity {
  let allowsPlaintext: Bool
  private let certificates: NodeCertificates
  private let handshakes: HandshakeScheduler

  init(_ certificates: NodeCertificates, allowsPlain: Bool, handshakes: HandshakeScheduler) {
    self.handshakes = handshakes
    self.certificates = certificates
    self.allowsPlaintext = allowsPlain
  }

  func makeServerHandler(isFromMemberHost: Bool) throws -> any ChannelHandler {
    try certificates.makePeerServerHandler(scheduler: handshakes, isPreferred: isFromMemberHost)
  }

  func makeClientHandler() throws -> any ChannelHandler { try certificates.makePeerClientHandler() }

  func peer(on channel: any Channel) -> VerifiedPeer? {
    guard let verified = NodeCertificates.identity(on: channel),
      case .node(let number, let since) = verified.identity
    else { return nil }
    return VerifiedPeer(
      node: NodeID(number), since: LogIndex(since), certificate: verified.certificate
    ) { verified.verify($0, with: $1) }
  }

  func isOutdated(_ channel: any Channel) -> Bool { certificates.isOutdated(channel) }

  func sign(_ bytes: [UInt8]) -> [UInt8]? { certificates.sign(bytes) }
}
