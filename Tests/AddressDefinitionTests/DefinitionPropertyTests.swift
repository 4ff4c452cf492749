import AddressDefinition
import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@Suite("Random service address definitions")
struct DefinitionPropertyTests {
  /// Every field of an address and of a balancer, in canonical form.
  private static let complete = Array(
    """
    {"address":"10.0.0.1","name":"web","policy":"pool","nodes":[2,1],"interface":"eth0",\
    "check":"tcp://127.0.0.1:1","extra_checks":["process:p","program:q -a 'b c'"],\
    "interval":"2s","timeout":"1500ms","rise":4,"fall":5,"hook":"h",\
    "hook_failure":"ignore","hook_timeout":"6s","verify_interval":"7s","failback":"8s",\
    "apart":"db","unit":"u.service","stop_timeout":"9s","start_grace":"11s","group":["10.0.0.2"],\
    "source":"10.0.1.9","probe":"off","balancer_name":"b","port":53,"protocol":"udp",\
    "backends":["10.0.1.1:53=0","10.0.1.2:53"],"backend_prefix":"é\\",/","mode":"direct",\
    "affinity":"client","fallback":"10.0.1.3:53","backend_check":"/up","backend_check_port":81,\
    "backend_check_tls":true,"backend_check_host":"a.example","backend_check_interval":"12s",\
    "backend_check_timeout":"13s","backend_check_rise":6,"backend_check_fall":7,\
    "on_backend_down":"reset",\
    "drained":["10.0.1.1:53=400"],"balancers":[{"port":53,"backend_prefix":"p"}]}
    """.utf8)

  private func checkRoundTrips(_ service: ServiceAddress) throws {
    let definition = ServiceAddressDefinition(try ServiceAddress(decoding: service.encoded()[...]))
    for isNested in [false, true] {
      let json = Array(definition.json(nested: isNested).utf8)
      #expect(try ServiceAddressDefinition(json: json[...]).stored() == service)
    }
    #expect(try definition.canonical().canonical() == definition.canonical())
  }

  private func clearSome<Record: DefinitionRecord>(
    of record: inout Record, _ random: inout SeededRandom
  ) throws {
    let share = 1 + random.below(7)
    for field in Record.fields where !field.isRequired && random.chance(share, in: 8) {
      try record.clear(field.key)
    }
  }

  @Test("every property has a row in its table, and survives being stored")
  func everyField() throws {
    let definition = try ServiceAddressDefinition(json: Self.complete[...])
    let balancer = definition.balancers[0]
    func missing<Record: DefinitionRecord>(_ record: Record) -> Int {
      Mirror(reflecting: record).children.count - Record.fields.count { record[$0.key] != nil }
    }
    // `unknownMembers` and `balancers` have no row, and `quorum` excludes some other fields.
    #expect(missing(definition) == 3 && missing(balancer) == 1)
    #expect(Array(try definition.canonical().json().utf8) == Self.complete)
  }

  @Test(
    "an optional quorum survives, unless two holders would do harm",
    arguments: [
      ("name", "web", true), ("policy", "pool", true), ("unit", "u", false),
      ("policy", "leader", false), ("policy", "follow", false), ("verify_interval", "7s", false),
    ])
  func optionalQuorum(key: String, value: String, isValid: Bool) throws {
    var definition = ServiceAddressDefinition("10.0.0.1", check: "process:p", hook: "h")
    try definition.set(key, text: value)
    _ = try definition.stored()
    definition.quorum = .optional
    let service = try? definition.stored()
    #expect((service?.options.isQuorumOptional == true) == isValid)
    if let service { try checkRoundTrips(service) }
  }

  @Test("any valid subset of the fields survives")
  func subsets() throws {
    var (random, valid) = (SeededRandom(seed: 1), 0)
    for _ in 0..<300 {
      var definition = try ServiceAddressDefinition(json: Self.complete[...])
      try clearSome(of: &definition, &random)
      try clearSome(of: &definition.balancers[0], &random)
      definition.balancers.removeLast(Int(random.below(3)))
      guard let service = try? definition.stored() else { continue }
      valid += 1
      #expect(try definition.canonical() == definition)
      try checkRoundTrips(service)
    }
    #expect(valid > 150)
  }

  @Test("a damaged document is rejected, or survives being stored")
  func fuzz() throws {
    var (random, valid) = (SeededRandom(seed: 2), 0)
    for _ in 0..<2000 {
      var bytes = Self.complete
      for _ in 0...random.below(2) {
        let index = Int(random.below(UInt64(bytes.count)))
        let other = bytes[Int(random.below(UInt64(bytes.count)))]
        let byte = random.chance(1, in: 4) ? UInt8(random.below(256)) : other
        bytes.replaceSubrange(index...index, with: repeatElement(byte, count: Int(random.below(4))))
      }
      guard let service = try? ServiceAddressDefinition(json: bytes[...]).stored() else { continue }
      valid += 1
      try checkRoundTrips(service)
    }
    #expect((20..<1000).contains(valid))
  }
}
