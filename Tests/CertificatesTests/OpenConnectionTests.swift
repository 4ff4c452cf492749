import Foundation
import NIOCore
import NIOEmbedded
import NIOSSL
import SwiftASN1
import Testing
import X509

@testable import Certificates

@Suite("A connection lasts only while its certificate is valid")
struct OpenConnectionTests {
  private static let day = ClientChainFixture.day

  private final class Connection {
    let harness = SchedulerHarness()
    let client: EmbeddedChannel
    let server: EmbeddedChannel

    init(to node: NodeCertificates, as user: CertificateKeyPair?, isPeer: Bool = false) throws {
      let handler: any ChannelHandler =
        isPeer
        ? try node.makePeerServerHandler(scheduler: harness.scheduler, isPreferred: false)
        : node.makeClientPortHandler(named: "tls", scheduler: harness.scheduler)
      server = EmbeddedChannel(handler: handler, loop: harness.loop)
      var settings = TLSConfiguration.makeClientConfiguration()
      (settings.certificateVerification, settings.trustRoots) = (.none, .certificates([]))
      if let (chain, key) = try user?.sources() {
        (settings.certificateChain, settings.privateKey) = (chain, key)
      }
      client = EmbeddedChannel(
        handler: try NIOSSLClientHandler(
          context: NIOSSLContext(configuration: settings), serverHostname: nil))
      for channel in [server, client] {
        channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
      }
    }

    /// Delivers one flight in each direction.
    func exchange() {
      for (from, to) in [(client, server), (server, client)] {
        while let bytes = try? from.readOutbound(as: ByteBuffer.self), to.isActive {
          _ = try? to.writeInbound(bytes)
        }
        harness.settle()
      }
    }

    /// Whether a request reaches the application.
    func isServed() -> Bool {
      client.writeAndFlush(ByteBuffer(string: "get"), promise: nil)
      harness.settle()
      for _ in 0..<2 { exchange() }
      return (try? server.readInbound(as: ByteBuffer.self)) != nil
    }
  }

  @Test("any expiry in the chain closes it", arguments: ClientChainFixture.Link.allCases)
  func expiry(of link: ClientChainFixture.Link) throws {
    let fixture = try ClientChainFixture(short: link)
    let node = try fixture.makeNode()
    let (user, anonymous) = (
      try Connection(to: node, as: fixture.user), try Connection(to: node, as: nil)
    )
    #expect(user.isServed() && anonymous.isServed())
    #expect(node.closeInvalidConnections(at: fixture.start + Self.day - 2) == 0)
    #expect(user.isServed())
    #expect(node.closeInvalidConnections(at: fixture.start + Self.day) == 1)
    #expect(!user.isServed() && !user.server.isActive)
    #expect(anonymous.isServed())
  }

  @Test("removing its CA closes it, and removing another does not", arguments: [true, false])
  func removedCA(isIntermediate: Bool) throws {
    let fixture = try ClientChainFixture()
    let own = isIntermediate ? fixture.intermediate : fixture.root
    try fixture.trust([own, fixture.other])
    let node = try fixture.makeNode()
    let connection = try Connection(to: node, as: fixture.user)
    #expect(connection.isServed())
    for (remaining, isServed) in [(own, true), (fixture.other, false)] {
      try fixture.trust([remaining])
      #expect(node.refresh(since: nil, at: fixture.start) == [.reloaded])
      _ = node.closeInvalidConnections(at: fixture.start)
      #expect(connection.isServed() == isServed)
    }
  }

  @Test("removing an intermediate closes it, although the root stays")
  func removedIntermediate() throws {
    let fixture = try ClientChainFixture()
    try fixture.trust([fixture.root, fixture.intermediate])
    let node = try fixture.makeNode()
    let leaf = CertificateKeyPair(
      chain: [fixture.user.chain[0]], key: try #require(fixture.user.key))
    let connection = try Connection(to: node, as: leaf)
    #expect(connection.isServed())
    try fixture.trust([fixture.root])
    _ = node.refresh(since: nil, at: fixture.start)
    _ = node.closeInvalidConnections(at: fixture.start)
    #expect(!connection.isServed())
  }

  @Test("a handshake that began before its CA was removed delivers no request")
  func slowHandshake() throws {
    let fixture = try ClientChainFixture()
    let node = try fixture.makeNode()
    let connection = try Connection(to: node, as: fixture.user)
    connection.exchange()
    try fixture.trust([fixture.other])
    _ = node.refresh(since: nil, at: fixture.start)
    #expect(!connection.isServed() && !connection.server.isActive)
  }

  @Test("policy constraints are still enforced, and trap nothing", arguments: [true, false])
  func policyConstraints(isViolated: Bool) throws {
    // requireExplicitPolicy: the number of further certificates that need no policy.
    let constraints = Certificate.Extension(
      oid: [2, 5, 29, 36], critical: false, value: [0x30, 3, 0x80, 1, isViolated ? 0 : 9])
    let fixture = try ClientChainFixture(short: .leaf, extensions: [constraints])
    let node = try fixture.makeNode()
    #expect(try !Connection(to: node, as: fixture.user).isServed())
    let retry = try Connection(to: node, as: fixture.user)
    #expect(retry.isServed() == !isViolated)
    _ = node.closeInvalidConnections(at: fixture.start + Self.day)
    #expect(!retry.isServed())
  }

  @Test("a member's expiry closes it after a delay, unless the CA ends too", arguments: [1, 9000])
  func member(days: Int) throws {
    let fixture = try ClientChainFixture()
    let node = try fixture.makeNode()
    let ca = try #require(try CertificateDirectory(in: fixture.data).ca())
    let validity = Double(days) * Self.day
    let member = try ca.issue(to: .node(2, since: 0), at: fixture.start, validity: validity)
    let connection = try Connection(to: node, as: member, isPeer: true)
    #expect(connection.isServed() && !node.isOutdated(connection.server))
    _ = node.closeInvalidConnections(at: member.expiry)
    #expect(connection.isServed())
    connection.harness.loop.advanceTime(by: Limits.peerReplacementTime)
    #expect(connection.isServed() == (member.expiry == ca.expiry))
  }
}
