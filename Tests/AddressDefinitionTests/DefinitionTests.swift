import AddressDefinition
import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@Suite("Service address definitions")
struct DefinitionTests {
  private static let web = #""port":80,"backends":["10.0.1.1:80=3"]"#
  private static let tls = #""balancers":[{"port":443,"backends":["10.0.1.1:443"]}]"#

  private func parse(_ fields: String, keepingUnknown: Bool = false) throws
    -> ServiceAddressDefinition
  {
    try ServiceAddressDefinition(
      json: Array(#"{"address":"10.0.0.1",\#(fields)}"#.utf8)[...], keepingUnknown: keepingUnknown)
  }

  @Test(
    "a unit with a network check has a start grace, and needs level 5",
    arguments: [("", 30), (#","start_grace":"5s""#, 5)] as [(String, UInt64)])
  func startGrace(field: String, seconds: UInt64) throws {
    let service = try parse(#""unit":"db","check":"tcp://127.0.0.1:5432""# + field).stored()
    #expect(service.options.startGrace == .seconds(seconds))
    #expect(Command(.service(.define(service))).level == FeatureLevel(5))
    #expect(try ServiceAddressDefinition(service).stored() == service)
  }

  @Test(
    "no other definition has one",
    arguments: [
      #""unit":"db""#, #""unit":"db","check":"program:x""#, #""check":"tcp://127.0.0.1:1""#,
    ])
  func noStartGrace(fields: String) throws {
    #expect(try parse(fields).stored().options.startGrace == nil)
    #expect(throws: DefinitionError.self) { try parse(fields + #","start_grace":"5s""#).stored() }
  }

  @Test(
    "an error names the address's field",
    arguments: [
      ("source", "fd00::1"), ("source", "10.0.0.1"), ("source", "127.0.0.1"), ("nodes", "1,1"),
      ("group", "10.0.0.1"), ("policy", "follow"), ("hook_timeout", "1s"), ("failback", "2d"),
      ("stop_timeout", "5s"), ("name", "a/b"), ("interface", "a:b"), ("colour", "red"),
    ])
  func invalidAddress(key: String, text: String) {
    var definition = ServiceAddressDefinition("10.0.0.1")
    let error = #expect(throws: DefinitionError.self) {
      try definition.set(key, text: text)
      _ = try definition.stored()
    }
    #expect(error?.field == key && error?.balancer == nil)
  }

  @Test(
    "an error names the balancer and its field",
    arguments: [
      ("port", "80"), ("port", "0"), ("backends", ""), ("backends", "10.0.1.1:8443"),
      ("backends", "10.0.1.9:443"), ("backends", "[fd00::1]:443"), ("backends", "127.0.0.1:443"),
      ("backends", "10.0.1.1:443,10.0.1.1:443=2"), ("fallback", "10.0.1.2:80"),
      ("fallback", "10.0.1.1:443"), ("fallback", "10.0.1.2:443=2"), ("backend_check", "/a b"),
      ("backend_check_host", "a\r\nCookie:b"), ("backend_check_host", ""), ("drained", "x"),
      ("backend_check_rise", "256"), ("backend_check_interval", "1ms"), ("backend_check_port", "0"),
    ])
  func invalidBalancer(key: String, text: String) throws {
    var definition = try parse(#""source":"10.0.1.9",\#(Self.web),\#(Self.tls)"#)
    (definition.balancers[1].mode, definition.balancers[1].backendCheck) = (.direct, "/")
    _ = try definition.stored()
    try definition.balancers[1].set(key, text: text)
    let error = #expect(throws: DefinitionError.self) { try definition.stored() }
    #expect(error?.field == key && error?.balancer == 1)
  }

  @Test("limits apply to assigned properties too")
  func limits() throws {
    var definition = ServiceAddressDefinition("10.0.0.1", failback: .seconds(Int64.max))
    func invalidField() -> String? {
      do { _ = try definition.stored() } catch { return error.field }
      return nil
    }
    #expect(invalidField() == "failback")
    definition.failback = nil
    definition.balancers = (1...17).map { .init(port: $0, backends: ["10.0.1.1:80"]) }
    #expect(invalidField() == "balancers")
    definition.balancers.removeLast()
    definition.group = (1...32).map { "10.0.2.\($0)" }
    #expect(invalidField() == nil)
    definition.source = "10.0.1.9"
    #expect(invalidField() == "source")
  }

  @Test("a plain balancer has only the released fields, and needs no newer level")
  func released() throws {
    let service = try parse(#""name":"web","balancers":[{"name":"web",\#(Self.web)}]"#).stored()
    #expect(!service.options.needsLevel5)
    #expect(
      ServiceAddressDefinition(service).json() == """
        {"address":"10.0.0.1","name":"web","policy":"spread","port":80,"protocol":"tcp",\
        "backends":["10.0.1.1:80=3"],"backend_check":"tcp"}
        """)
  }

  @Test("a client keeps the fields and values of a newer server")
  func unknown() throws {
    let fields = #""policy":"newer","x":[{}],\#(Self.web),"balancers":[{"port":1,"y":2}]"#
    #expect(throws: DefinitionError.self) { try parse(fields) }
    let json = try parse(fields, keepingUnknown: true).json()
    #expect(json.contains(#""policy":"newer","x":[{}]"#) && json.contains(#"{"y":2,"port":1}"#))
  }

  @Test("a drain keeps the weight until it is undone or the weight is set")
  func drain() throws {
    let original = try parse(Self.web)
    var drained = original
    let found = ["10.0.1.1:80", "10.0.1.1:80", "10.0.1.2:80", "x"].map { drained.drain($0) }
    #expect(found == [true, true, false, false])
    #expect(drained.balancers[0].backends == ["10.0.1.1:80=0"])
    #expect(try drained.canonical().withoutDrains() == original)
    #expect(original.keepingDrains(of: drained) == drained)
    drained.balancers[0].backends = ["10.0.1.1:80=2"]
    #expect(try drained.canonical().balancers[0].drained == [])
  }

  @Test("a difference ignores spelling, defaults and the order of balancers")
  func differences() throws {
    let old = try parse(#""check":"program:x","rise":5,\#(Self.web),\#(Self.tls)"#)
    var new = old
    new.balancers.reverse()
    (new.address, new.fall, new.balancers[0].mode) = ("10.0.0.1/24", 3, .nat)
    #expect(old.differences(to: new) == [])
    try new.clear("check")
    #expect(new.rise == nil)
    new.balancers.removeFirst()
    let changes = old.differences(to: new)
    #expect(changes.map(\.field) == ["check", "rise", "port", "backends"])
    #expect(changes.map(\.balancer?.port) == [nil, nil, 443, 443])
  }
}
