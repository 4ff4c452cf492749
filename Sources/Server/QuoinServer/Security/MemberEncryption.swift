import Certificates
import NIOCore
import PeerSockets
import RaftTypes

/// Encrypts what members say to each other.
final class MemberEncryption: PeerSecurity {
  let allowsPlain: Bool
  private let certificates: NodeCertificates

  init(_ certificates: NodeCertificates, allowsPlain: Bool) {
    self.certificates = certificates
    self.allowsPlain = allowsPlain
  }

  func answering() throws -> any ChannelHandler { try certificates.forMember() }
  func dialing() throws -> any ChannelHandler { try certificates.toMember() }

  func peer(on channel: any Channel) -> ProvenPeer? {
    guard let proven = NodeCertificates.holder(on: channel),
      case .node(let number, let since) = proven.holder
    else { return nil }
    return ProvenPeer(node: NodeID(number), since: LogIndex(since)) { proven.signed($0, with: $1) }
  }

  func sign(_ bytes: [UInt8]) -> [UInt8]? { certificates.sign(bytes) }
}
