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

    convenience init(to node: NodeCertificates, as user: CertificateKeyPair?, isPeer: Bool = false)
      throws
    {
      func handler(_ scheduler: HandshakeScheduler) throws -> any ChannelHandler {
        isPeer
          ? try node.makePeerServerHandler(scheduler: scheduler, isPreferred: false)
          : node.makeClientPortHandler(named: "tls", scheduler: scheduler)
      }
      try self.init(to: handler, as: user)
    }

    init(
      to handler: (HandshakeScheduler) throws -> any ChannelHandler, as user: CertificateKeyPair?
    ) throws {
      server = EmbeddedChannel(handler: try handler(harness.scheduler), loop: harness.loop)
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

  /// requireExplicitPolicy: the number of further certificates that need no policy.
  private static func requiringPolicy(after count: UInt8) -> Certificate.Extension {
    Certificate.Extension(oid: [2, 5, 29, 36], critical: false, value: [0x30, 3, 0x80, 1, count])
  }

  @Test("policy constraints do not weaken the checks of any connection", arguments: [true, false])
  func policyConstraints(isViolated: Bool) throws {
    let fixture = try ClientChainFixture(
      short: .intermediate, extensions: [Self.requiringPolicy(after: isViolated ? 0 : 9)])
    let node = try fixture.makeNode()
    let constrained = try Connection(to: node, as: fixture.user)
    #expect(constrained.isServed() == !isViolated)
    let later = try Connection(to: node, as: fixture.makeUser(extensions: [[], []]))
    #expect(later.isServed())
    _ = node.closeInvalidConnections(at: fixture.start + Self.day)
    #expect(!constrained.isServed() && !later.isServed())
  }

  /// A chain that only BoringSSL rejects would crash the node.
  @Test("a node accepts the same certificate policies as BoringSSL")
  func policies() throws {
    let fixture = try ClientChainFixture()
    let node = try fixture.makeNode()
    var settings = TLSConfiguration.makeServerConfiguration(
      certificateChain: try fixture.other.sources().0, privateKey: try fixture.other.sources().1)
    settings.certificateVerification = .noHostnameVerification
    settings.trustRoots = .certificates(
      try NIOSSLCertificate.fromPEMBytes(Array(fixture.root.chainText.utf8)))
    let context = try NIOSSLContext(configuration: settings)
    var generator = PolicyChainGenerator()
    var accepted = 0
    for round in 0..<300 {
      let user = try fixture.makeUser(extensions: (0...round % 4).map { _ in generator.next() })
      let expected = try Connection(to: { _ in NIOSSLServerHandler(context: context) }, as: user)
        .isServed()
      #expect(try Connection(to: node, as: user).isServed() == expected, "round \(round)")
      if expected { accepted += 1 }
    }
    #expect((50...250).contains(accepted))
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
