import BinaryCodec
import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import TestTraits
import Testing

@Suite("Binary encoding of commands, results, calls and replies")
struct BinaryEncodingTests {
  static let seeds: [UInt64] = [1, 2, 3, 4]

  @Test("every value round-trips", .optimized, arguments: seeds)
  func roundTrip(seed: UInt64) throws {
    var samples = SampleGenerator(seed: seed)
    for _ in 0..<300 {
      try expectRoundTrip(samples.command())
      try expectRoundTrip(samples.result())
      try expectRoundTrip(samples.query())
      try expectRoundTrip(samples.page())
      try expectRoundTrip(samples.keyValue())
      try expectRoundTrip(samples.call())
      try expectRoundTrip(samples.reply())
      try expectRoundTrip(samples.error())
      try expectRoundTrip(samples.status())
      try expectRoundTrip(samples.nodeStatus())
    }
  }

  @Test("encodedSize is an upper bound", arguments: seeds)
  func encodedSizeBound(seed: UInt64) {
    var samples = SampleGenerator(seed: seed)
    for _ in 0..<300 {
      let (command, reply, call) = (samples.command(), samples.reply(), samples.call())
      #expect(command.encoded().count <= 1 + command.encodedSize)
      #expect(reply.encoded().count <= 1 + reply.encodedSize)
      #expect(call.encoded().count <= 1 + call.encodedSize)
    }
  }

  @Test("input truncated at any offset is rejected", .optimized, arguments: seeds)
  func truncated(seed: UInt64) {
    var samples = SampleGenerator(seed: seed)
    for _ in 0..<20 {
      expectNoPrefixDecodes(samples.command())
      expectNoPrefixDecodes(samples.reply())
      expectNoPrefixDecodes(samples.call())
    }
  }

  @Test("trailing bytes are rejected")
  func trailing() {
    var samples = SampleGenerator(seed: 5)
    for _ in 0..<50 {
      let bytes = samples.command().encoded() + [0]
      #expect(throws: BinaryDecodingError.self) { try Command(decoding: bytes[...]) }
    }
  }

  @Test("an unknown format version is rejected and reported")
  func unknownVersion() {
    var bytes = Command(.compact(Revision(7))).encoded()
    bytes[0] = 2
    #expect(throws: BinaryDecodingError.unknown("format version", value: 2)) {
      try Command(decoding: bytes[...])
    }
  }

  @Test("mutated input is either rejected or a canonical encoding", .optimized, arguments: seeds)
  func damagedBytes(seed: UInt64) {
    var samples = SampleGenerator(seed: seed)
    for _ in 0..<400 {
      expectCanonicalOrRejected(samples.command(), &samples.random)
      expectCanonicalOrRejected(samples.reply(), &samples.random)
      expectCanonicalOrRejected(samples.call(), &samples.random)
    }
  }

  @Test("random bytes never trap", arguments: seeds)
  func randomBytes(seed: UInt64) {
    var random = SeededRandom(seed: seed)
    for _ in 0..<3000 {
      var bytes = (0..<random.below(80)).map { _ in
        random.chance(1, in: 3) ? UInt8(random.below(6)) : UInt8(random.below(256))
      }
      if !bytes.isEmpty { bytes[0] = 1 }
      if let command = try? Command(decoding: bytes[...]) { #expect(command.encoded() == bytes) }
      if let reply = try? ClientReply(decoding: bytes[...]) { #expect(reply.encoded() == bytes) }
      if let call = try? ClientCall(decoding: bytes[...]) { #expect(call.encoded() == bytes) }
      if let result = try? CommandResult(decoding: bytes[...]) {
        #expect(result.encoded() == bytes)
      }
    }
  }

  @Test("the address fields of level 5 round-trip, and corrupt ones never trap")
  func addressFields() throws {
    var random = SeededRandom(seed: 5)
    let address = try #require(IPAddress("10.0.0.1"))
    var entry = ServiceAddressEntry(ServiceAddress(address, name: "web", policy: .spread))
    entry.hold = AddressAssignment(
      number: 1, node: NodeID(1), runID: 1, releaseDelay: .zero, since: .zero, reason: .lost)
    entry.hold?.downtime = .seconds(2)
    entry.hold?.pin = AddressPin(at: LogIndex(3))
    entry.service.options.startGrace = .seconds(9)
    var report = AddressCandidateReport(runID: 1, releaseDelay: .zero)
    report.appliedIndex = LogIndex(7)
    report.pins[address] = .present(.init(number: 4, isForced: true, isComplete: false))
    report.health[address] = ServiceHealth(.unknown, "stopping")
    report.health[address]?.blocksTakeover = true
    var line = ServiceAddressOverview.AddressStatus(entry: entry, mayFail: 1)
    line.condition = ServiceAddressCondition(.down, "is down", standbys: [NodeID(2)])
    line.pin = .unpinning
    let overview = ServiceAddressOverview(lines: [line], candidates: [])
    func check<Value: BinaryCoded & Equatable>(_ value: Value) throws {
      try expectRoundTrip(value)
      expectNoPrefixDecodes(value)
      for _ in 0..<500 {
        var bytes = value.encoded()
        bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256))
        if let decoded = try? Value(decoding: bytes[...]) { try expectRoundTrip(decoded) }
      }
    }
    try check(ClientCall(.services(.report(report)), timeoutMilliseconds: 1))
    var samples = SampleGenerator(seed: 5)
    try check(ClientReply(header: samples.reply().header, body: .services(.overview(overview))))
    try check(VIPFailoverRecord(downtime: .seconds(1)))
    try check(ClientCall(.services(.forcePin("web", true)), timeoutMilliseconds: 1))
    for response in [
      ServiceAddressResponse.forced(address), .pinsRejected([address], allowed: [1]),
    ] {
      try check(ClientReply(header: samples.reply().header, body: .services(response)))
    }
    let changes: [AddressPinChange] = [
      .pin, .unpin, .hostIsOff(NodeID(2)), .end(assignment: 1, LogIndex(3)),
      .adopt(
        over: 1, .init(node: NodeID(1), runID: 2, releaseDelay: .zero, reason: .requested),
        isForced: true),
    ]
    for change in changes { try check(Command(.service(.pin(address, change)))) }
  }

  private func expectRoundTrip<Value: BinaryCoded & Equatable>(_ value: Value) throws {
    #expect(try Value(decoding: value.encoded()[...]) == value, "\(value)")
  }

  private func expectNoPrefixDecodes<Value: BinaryCoded>(_ value: Value) {
    let bytes = value.encoded()
    for count in bytes.indices {
      #expect(throws: BinaryDecodingError.self) { try Value(decoding: bytes[..<count]) }
    }
  }

  private func expectCanonicalOrRejected<Value: BinaryCoded & Equatable>(
    _ value: Value, _ random: inout SeededRandom
  ) {
    var bytes = value.encoded()
    for _ in 0...random.below(3) {
      bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256))
    }
    if let decoded = try? Value(decoding: bytes[...]) { #expect(decoded.encoded() == bytes) }
  }
}
