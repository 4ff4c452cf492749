import BinaryCodec
import Determinism
import PeerProtocol
import RaftTypes
import Testing

@Suite("Handshake")
struct HandshakeTests {
  static let cluster = ClusterID(9, epoch: 2)

  static func identity(
    _ node: UInt64, cluster: ClusterID? = HandshakeTests.cluster, disk: UInt64? = nil
  ) -> Handshake.Identity {
    .init(cluster: cluster, node: NodeID(node), incarnation: DiskIncarnation(disk ?? node))
  }

  static func view(
    _ node: UInt64 = 2, cluster: ClusterID? = HandshakeTests.cluster,
    members: [UInt64] = [1, 2, 3], configuration: UInt64 = 5, level: FeatureLevel = .first
  ) -> Handshake.ValidationContext {
    .init(
      identity: identity(node, cluster: cluster),
      members: SortedMap(members.map { (NodeID($0), DiskIncarnation($0)) }),
      configuration: LogIndex(configuration), level: level)
  }

  static func hello(
    _ identity: Handshake.Identity = identity(1), levels: ClosedRange<UInt8> = 6...6,
    expects: UInt64 = 2, configuration: UInt64 = 5
  ) -> Handshake.Hello {
    .init(
      levels: FeatureLevel(levels.lowerBound)...FeatureLevel(levels.upperBound), identity: identity,
      expects: NodeID(expects), channel: .messages,
      configuration: LogIndex(configuration), address: "127.0.0.1:7391")
  }

  @Test("the process ID is optional and follows the fields of release 67a7e5d")
  func process() throws {
    var lengths: [Int] = []
    for process in [nil, UInt64.max] as [UInt64?] {
      let identity = Handshake.Identity(
        cluster: Self.cluster, node: NodeID(1), incarnation: DiskIncarnation(1), process: process)
      var writer = ByteWriter()
      Handshake.write(Self.hello(identity), to: &writer)
      lengths.append(writer.count)
      Handshake.write(.welcome(.newest, identity), to: &writer)
      var decoder = FrameDecoder(limit: Limits.handshakeBody)
      decoder.feed(writer.bytes[...])
      let hello = try Handshake.hello(try #require(try decoder.next()))
      #expect(hello == Self.hello(identity))
      let response = try Handshake.response(try #require(try decoder.next()))
      #expect(response == .welcome(.newest, identity))
    }
    #expect(lengths[1] == lengths[0] + 8)
  }

  @Test("a second process with a connected member's disk identity is rejected")
  func duplicateProcess() {
    func identity(_ process: UInt64?, disk: UInt64 = 1) -> Handshake.Identity {
      .init(
        cluster: Self.cluster, node: NodeID(1), incarnation: DiskIncarnation(disk),
        process: process)
    }
    let rejected = Handshake.Response.refused(.duplicateNode(NodeID(1)))
    for (dialer, existing, isRejected) in [
      (identity(7), identity(8), true), (identity(7), identity(7), false),
      (identity(nil), identity(nil), false), (identity(7), identity(nil), true),
    ] {
      let response = Handshake.validate(
        Self.hello(dialer), against: Self.view(), existing: existing)
      #expect((response == rejected) == isRejected, "\(dialer) beside \(existing)")
    }
    #expect(Handshake.validate(Self.hello(identity(7)), against: Self.view()) != rejected)
  }

  struct TestCase: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let hello: Handshake.Hello
    var view = HandshakeTests.view()
    /// The expected rejection, or nil if the hello is accepted.
    let rejection: Handshake.Rejection?
  }

  static let cases: [TestCase] = [
    TestCase(testDescription: "a member", hello: hello(), rejection: nil),
    TestCase(
      testDescription: "another cluster",
      hello: hello(identity(1, cluster: ClusterID(8, epoch: 2))),
      rejection: .otherCluster(cluster)),
    TestCase(
      testDescription: "an older epoch", hello: hello(identity(1, cluster: ClusterID(9, epoch: 1))),
      rejection: .otherEpoch(cluster)),
    TestCase(
      testDescription: "a newer epoch", hello: hello(identity(1, cluster: ClusterID(9, epoch: 3))),
      rejection: .otherEpoch(cluster)),
    TestCase(
      testDescription: "meant for another node", hello: hello(expects: 3),
      rejection: .wrongNode(NodeID(2))),
    TestCase(
      testDescription: "our own id", hello: hello(identity(2)),
      rejection: .duplicateNode(NodeID(2))),
    TestCase(
      testDescription: "a level that is still to come", hello: hello(levels: 9...9),
      rejection: .unknownLevel(.oldestLive ... .newest)),
    TestCase(
      testDescription: "0.4.0, in a cluster that has left its level",
      hello: hello(), view: view(level: .newest), rejection: .unknownLevel(.newest ... .newest)),
    TestCase(
      testDescription: "0.3.0, although the stored data has its level",
      hello: hello(levels: 5...5), view: view(level: FeatureLevel(5)),
      rejection: .unknownLevel(.oldestLive ... .newest)),
    TestCase(
      testDescription: "0.4.0, while it replays its log", hello: hello(levels: 1...6),
      rejection: nil),
    TestCase(
      testDescription: "no member of our membership", hello: hello(identity(4)),
      rejection: .unknownMember(NodeID(4))),
    TestCase(
      testDescription: "no member of ours, by an older membership of its own",
      hello: hello(identity(4), configuration: 4), rejection: .unknownMember(NodeID(4))),
    TestCase(
      testDescription: "a member that only a newer membership knows",
      hello: hello(identity(4), configuration: 6), rejection: nil),
    TestCase(
      testDescription: "a wiped disk", hello: hello(identity(1, disk: 77)),
      rejection: .replacedDisk(DiskIncarnation(1))),
    TestCase(
      testDescription: "a wiped disk by a membership older than ours",
      hello: hello(identity(1, disk: 77), configuration: 0),
      rejection: .replacedDisk(DiskIncarnation(1))),
    TestCase(
      testDescription: "a replaced disk that a newer membership has taken in",
      hello: hello(identity(1, disk: 77), configuration: 6), rejection: nil),
    TestCase(
      testDescription: "a first contact of our empty disk", hello: hello(),
      view: view(cluster: nil, members: [], configuration: 0), rejection: nil),
    TestCase(
      testDescription: "a first contact meant for another node", hello: hello(expects: 3),
      view: view(cluster: nil, members: [], configuration: 0), rejection: .wrongNode(NodeID(2))),
  ]

  @Test("the acceptor validates a hello", arguments: cases)
  func validate(_ item: TestCase) {
    let expected: Handshake.Response =
      item.rejection.map { .refused($0) } ?? .welcome(.oldestLive, item.view.identity)
    #expect(Handshake.validate(item.hello, against: item.view) == expected)
  }

  @Test("pitfall 3: the dialer accepts only the expected node and disk incarnation")
  func dialer() {
    let view = Self.view(1)
    func validate(_ acceptor: Handshake.Identity, _ level: FeatureLevel = .oldestLive) -> Handshake
      .Rejection?
    {
      Handshake.validate(
        level, acceptor, expecting: NodeID(2), on: DiskIncarnation(2), against: view)
    }
    #expect(validate(Self.identity(2)) == nil)
    #expect(validate(Self.identity(2, cluster: nil)) == nil)
    #expect(validate(Self.identity(3)) == .wrongNode(NodeID(3)))
    #expect(validate(Self.identity(2, disk: 5)) == .replacedDisk(DiskIncarnation(2)))
    #expect(validate(Self.identity(2, cluster: nil, disk: 5)) == .replacedDisk(DiskIncarnation(2)))
    #expect(
      validate(Self.identity(2, cluster: ClusterID(1, epoch: 2))) == .otherCluster(Self.cluster))
    #expect(
      validate(Self.identity(2, cluster: ClusterID(9, epoch: 9))) == .otherEpoch(Self.cluster))
    #expect(validate(Self.identity(2), FeatureLevel(9)) == .unknownLevel(.oldestLive ... .newest))
  }

  static let responses: [Handshake.Response] =
    [.welcome(.first, identity(3)), .welcome(.newest, identity(3, cluster: nil))]
    + cases.compactMap { $0.rejection.map { .refused($0) } }

  @Test("hellos and answers come back as they were sent")
  func roundTrip() throws {
    for hello in Self.cases.map(\.hello) {
      var writer = ByteWriter()
      Handshake.write(hello, to: &writer)
      #expect(try Handshake.hello(singleFrame(writer.bytes)) == hello)
    }
    for response in Self.responses {
      var writer = ByteWriter()
      Handshake.write(response, to: &writer)
      #expect(try Handshake.response(singleFrame(writer.bytes)) == response)
    }
  }

  @Test("a later version may append fields to a hello, and may not cut it short")
  func forwardCompatibility() throws {
    var writer = ByteWriter()
    let hello = Self.hello(Self.identity(1).with(processID: 7))
    Handshake.write(hello, to: &writer)
    let body = try singleFrame(writer.bytes).body
    #expect(try Handshake.hello(RawFrame(kind: .hello, body: body + [1, 2])) == hello)
    // The trailing process ID is optional, so omitting all of it is valid.
    for cut in body.indices where cut != body.endIndex - 8 {
      let short = RawFrame(kind: .hello, body: body[..<cut])
      #expect(throws: PeerError.self) { try Handshake.hello(short) }
    }
  }

  @Test("a hello without the magic is named as such")
  func magic() throws {
    var writer = ByteWriter()
    Handshake.write(Self.hello(), to: &writer)
    let body = [UInt8](repeating: 0, count: 8) + (try singleFrame(writer.bytes).body.dropFirst(8))
    #expect(throws: PeerError.malformed(.hello, .unknown("magic", value: 0))) {
      try Handshake.hello(RawFrame(kind: .hello, body: body[...]))
    }
  }

  @Test("handshake frames fit the limit that holds before a peer is known")
  func size() {
    var writer = ByteWriter()
    Handshake.write(Self.hello(), to: &writer)
    #expect(writer.count <= Limits.handshakeBody)
  }

  private func singleFrame(_ bytes: [UInt8]) throws -> RawFrame {
    var decoder = FrameDecoder(limit: Limits.handshakeBody)
    decoder.feed(bytes[...])
    return try #require(try decoder.next())
  }
}
