import Certificates
import Foundation
import NIOCore
import NIOPosix
import PeerSockets
import RaftTypes
import Synchronization
import Testing

/// Peer TLS with node certificates issued by a shared test CA.
final class TestPeerTLS: PeerSecurity, Sendable {
  let allowsPlaintext: Bool
  let certificates: NodeCertificates
  private let data = NSTemporaryDirectory() + "quoin-peers-\(UUID().uuidString)"
  /// For each accepted TLS connection, whether it came from a member's host.
  let accepted = Mutex<[Bool]>([])

  static let ca = Result { try CertificateAuthority(at: Date()) }

  /// - Parameters:
  ///   - holder: The node ID in the certificate.
  ///   - since: The membership index at the time of issue.
  init(_ holder: UInt64, since: UInt64 = 0, allowsPlain: Bool = false) throws {
    try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
    let directory = CertificateDirectory(in: data)
    try directory.write(
      Self.ca.get(), for: .node(holder, since: since), hosts: [], at: Date())
    certificates = try NodeCertificates(
      TLSOptions(directory: directory, node: holder, hosts: []), at: Date())
    self.allowsPlaintext = allowsPlain
  }

  deinit { try? FileManager.default.removeItem(atPath: data) }

  /// Applies a step of a CA rotation, and checks the open connections.
  func apply(_ step: CARotationStep) throws {
    _ = try certificates.apply(step, at: Date())
    _ = certificates.closeInvalidConnections(at: Date())
  }

  /// Each node has its own certificate.
  static func perNode(_ node: UInt64) throws -> TestPeerTLS? { try TestPeerTLS(node) }

  /// A cluster that is migrating to TLS: node 1 still uses plaintext.
  static func midMigration(_ node: UInt64) throws -> TestPeerTLS? {
    node == 1 ? nil : try TestPeerTLS(node, allowsPlain: true)
  }

  func makeServerHandler(isFromMemberHost: Bool) throws -> any ChannelHandler {
    accepted.withLock { $0.append(isFromMemberHost) }
    let loop = try #require(MultiThreadedEventLoopGroup.currentEventLoop)
    return try certificates.makePeerServerHandler(
      scheduler: HandshakeScheduler(on: loop, policy: .fixedShare), isPreferred: isFromMemberHost)
  }

  func makeClientHandler() throws -> any ChannelHandler { try certificates.makePeerClientHandler() }
  func sign(_ bytes: [UInt8]) -> [UInt8]? { certificates.sign(bytes) }

  func peer(on channel: any Channel) -> VerifiedPeer? {
    guard let verified = NodeCertificates.identity(on: channel),
      case .node(let number, let since) = verified.identity
    else { return nil }
    return VerifiedPeer(
      node: NodeID(number), since: LogIndex(since), certificate: verified.certificate
    ) { verified.verify($0, with: $1) }
  }

  func isOutdated(_ channel: any Channel) -> Bool { certificates.isOutdated(channel) }
}
