import BinaryCodec
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@Suite("Wire format of load balancers and flow copies")
struct BalancerFormatTests {
  @Test("one plain rule has the short encoding that 0.4.0 requires, and no other rule has")
  func releasedEncoding() throws {
    let target = PortForwardingRule.Target(try #require(IPAddress("10.0.0.9")), port: 81)
    let rule = PortForwardingRule(port: 80, isUDP: true, seed: 7, targets: [target], buckets: [])
    let released: [UInt8] = [
      1, 11, 1, 80, 0, 1, 7, 0, 0, 0, 1, 0, 0, 0, 4, 10, 0, 0, 9, 81, 0, 0, 0, 0, 0,
    ]
    #expect(GuardRequest.forward([rule]).bytes == released)
    #expect(GuardRequest.forward([]).bytes == [1, 11, 0])
    var (direct, sticky, sourced) = (rule, rule, rule)
    (direct.isDirect, sticky.hasClientAffinity, sourced.source) = (true, true, target.address)
    for rules in [[direct], [sticky], [sourced], [rule, rule]] { #expect(!rules.fitShortEncoding) }
  }

  @Test("the largest rules, observations and chunks fit")
  func largest() throws {
    let targets = (0..<65).map { PortForwardingRule.Target(.unspecified(.v6), port: $0) }
    let rules = (0..<PortForwardingRule.maxPerAddress).map {
      var rule = PortForwardingRule(
        port: UInt16($0), isUDP: true, seed: 1, targets: targets,
        buckets: Array(repeating: 64, count: PortForwardingRule.bucketCount))
      (rule.source, rule.evicted) = (.unspecified(.v6), targets)
      return rule
    }
    let packet = GuardPacket([.init(GuardRequest.forward(rules), on: 1)])
    #expect(packet.encoded[0].count <= Limits.packetBytes)
    #expect(try GuardPacket(decoding: packet.encoded[0][...]) == packet)
    var seen = BackendObservation(rules[0].listener, targets[0])
    (seen.traffic, seen.problem) = (BackendTraffic(), String(repeating: "x", count: 1000))
    let reply = GuardReply.backends(targets.map { _ in seen }, at: .distantFuture)
    #expect(GuardPacket([.init(reply, on: 1)]).encoded[0].count <= Limits.packetBytes)
    var generator = RandomMessageGenerator(seed: 1)
    let hello = GuardHello(
      cluster: ClusterID(1, epoch: 1), node: NodeID(1),
      addresses: (0..<Limits.addresses).map { _ in
        .init(address: generator.address(16), interface: String(repeating: "x", count: 15))
      }, lifetimeSeconds: 2, port: 1)
    let pin = GuardPin(Term(1), unit: .init(String(repeating: "x", count: 512), stopSeconds: 2))
    let pinned = GuardReply.pinned(
      PinRecord(pin, of: hello, forwarding: rules), rejection: seen.problem)
    #expect(GuardPacket([.init(pinned, on: 1)]).encoded[0].count <= Limits.packetBytes)
    let flows = Array(repeating: generator.flowOverride(16), count: Limits.copiedFlows + 1)
    let chunk = FlowChunk(0, of: flows, copy: 1)
    #expect(chunk.bytes.count <= FlowOverride.chunkBytes)
    #expect(try FlowChunk(decoding: chunk.bytes[...]) == chunk)
  }

  @Test("a cut chunk is rejected, and a mutated one is rejected or re-encodes identically")
  func mutatedChunks() throws {
    var generator = RandomMessageGenerator(seed: 2)
    for copy in UInt64(0)..<2000 {
      let chunk = FlowChunk(0, of: (0..<copy % 4).map { _ in generator.flowOverride() }, copy: copy)
      var bytes = chunk.bytes
      #expect(try FlowChunk(decoding: bytes[...]) == chunk)
      let index = Int(generator.random.below(UInt64(bytes.count)))
      #expect(throws: BinaryDecodingError.self) { try FlowChunk(decoding: bytes[..<index]) }
      bytes[index] = generator.bytes(1)[0]
      if let read = try? FlowChunk(decoding: bytes[...]) { #expect(read.bytes == bytes) }
    }
  }
}
