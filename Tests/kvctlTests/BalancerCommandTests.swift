import ArgumentParser
import ClientProtocol
import ClusterAdmin
import JSONText
import RaftTypes
import Testing

@testable import KeyValueClient
@testable import kvctl

@Suite("kvctl address and kvctl balancer")
struct BalancerCommandTests {
  private static let web = "web 10.0.0.50:80 --backends 10.0.1.4:80=3 --nodes n2,1"
  private static let tls = "tls 10.0.0.50:443 --backends 10.0.1.4:443 --source 10.0.1.50"

  private func parsed<Command>(_ line: String, _: Command.Type) throws -> Command {
    try #require(try Kvctl.parsed(line.split(separator: " ").map(String.init)) as? Command)
  }

  private func adding(_ lines: String...) throws -> AdditionPlan {
    var plan: AdditionPlan?
    for line in lines {
      plan = try parsed("balancer add \(line)", BalancerCommand.Add.self).plan(
        plan?.definition.canonical())
    }
    return try #require(plan)
  }

  private func expectOptions<Fields: OptionFields>(_: Fields.Type, _ empty: Fields.Record) throws {
    for field in Fields.Record.fields where Fields.includes(field.key) {
      let text =
        switch field.kind {
        case .text: "10.0.0.9:9"
        case .number: "7"
        case .flag: "true"
        case .duration: "7s"
        case .choice(let names): names[1]
        }
      let option = "--\(field.optionName)"
      var record = empty
      try DefinitionOptions<Fields>.parse(field.kind == .flag ? [option] : [option, text]).apply(
        to: &record)
      #expect(record[field.key] == text)
      #expect(Fields.Record.fields.count { $0.items(record) != $0.items(empty) } == 1)
      #expect(DefinitionOptions<Fields>.helpMessage(columns: 500).contains(field.help))
    }
  }

  @Test("every field has an option with help, which sets only that field")
  func options() throws {
    try expectOptions(AddressFields.self, .init("10.0.0.50"))
    try expectOptions(BalancerFields.self, .init(port: 80))
  }

  @Test("--check-timeout is not --timeout, and --clear takes option names")
  func setAddress() throws {
    var definition = try adding(Self.web + " --backend-prefix b/").definition
    let set = try parsed(
      "address set web --check tcp://127.0.0.1:1 --check-timeout 7s --timeout 9s",
      AddressSetCommand.self)
    try set.edit(&definition)
    #expect(definition.timeout == .seconds(7) && set.connection.timeout.duration == .seconds(9))
    try parsed("address set web --clear check-timeout,backend-prefix", AddressSetCommand.self).edit(
      &definition)
    #expect(definition.timeout == nil && definition.check != nil)
    #expect(definition.balancers.map(\.backendPrefix) == [nil])
    #expect(throws: (any Error).self) {
      try parsed("address set web --clear chek", AddressSetCommand.self)
    }
  }

  @Test("a new name on a new port loses nothing, and can be repeated")
  func secondPort() throws {
    for plan in [
      try adding(Self.web, Self.tls), try adding(Self.web, Self.tls, Self.web, Self.tls),
    ] {
      let definition = plan.definition
      #expect(plan.destroyed == nil && plan.replaced.isEmpty)
      #expect(definition.balancers.map(definition.name(of:)) == ["web", "tls"])
      #expect(definition["nodes"] == "2,1" && definition.source == "10.0.1.50")
    }
  }

  @Test("a replacement names what it loses")
  func replacement() throws {
    let moved = try adding(Self.web, "web 10.0.0.50:443 --backends 10.0.1.4:443")
    #expect(moved.destroyed == nil && moved.definition.balancers.map(\.port) == [443])
    #expect(moved.replaced.contains("port 80 (tcp/80 is no longer forwarded)"))
    let taken = try adding(Self.web, "shop 10.0.0.50:80 --backends 10.0.1.4:80")
    #expect(taken.destroyed == "the balancer web" && taken.definition.name == "shop")
    #expect(try !taken.definition.stored().options.needsLevel5)
    let both = try adding(Self.web, Self.tls, "web 10.0.0.50:443 --backends 10.0.1.4:443")
    #expect(both.destroyed == "the balancer tls")
    var grouped = ServiceAddressDefinition("10.0.0.50")
    grouped.group = ["10.0.0.51"]
    #expect(AdditionPlan(replacing: grouped, with: .init("10.0.0.50")).destroyed != nil)
  }

  @Test("a balancer is selected by name, address, port or protocol")
  func selection() throws {
    let all = [
      try adding(Self.web, Self.tls, "quic 10.0.0.50:443 --udp --backend-prefix b/").definition,
      try adding("web [fd00::5]:80 --backend-prefix b/").definition,
    ]
    for (text, names) in [
      ("web", ["web", "web"]), ("tls", ["tls"]), ("10.0.0.50", ["web", "tls", "quic"]),
      ("10.0.0.50:443", ["tls", "quic"]), ("10.0.0.50:443/udp", ["quic"]),
      ("[FD00:0::5]:80", ["web"]),
    ] {
      let found = try BalancerSelection.find(text, in: all)
      #expect(found.flatMap { $0.balancers.map($0.definition.name(of:)) } == names)
      let isOne = (try? BalancerSelection.requireOne(in: found, for: text)) != nil
      #expect(isOne == (names.count == 1))
    }
    for text in ["", "/", "shop", "10.0.0.50:80/udp", "10.0.0.50:81"] {
      #expect(throws: CommandFailure.self) { try BalancerSelection.find(text, in: all) }
    }
  }

  private func list(weight: UInt64, connections: UInt64?) throws -> ServiceAddressList {
    var backend = ServiceAddressList.Backend()
    (backend.endpoint, backend.weight, backend.connections) = ("10.0.1.4:80", weight, connections)
    (backend.state, backend.remark) = (.down, "refused")
    var status = ServiceAddressList.Balancer()
    (status.port, status.transport, status.isReported) = (80, .tcp, true)
    (status.backends, status.warnings) = ([backend], ["b/1 is malformed"])
    var address = ServiceAddressList.Address()
    (address.address, address.name, address.balancers) = ("10.0.0.50", "web", [status])
    address.definition = try adding(Self.web).definition
    return ServiceAddressList(addresses: [address], nodes: [])
  }

  @Test("a drain is complete only when the holder counts zero at weight 0")
  func drainedConnections() throws {
    let cases: [(UInt64, UInt64?, UInt64?)] = [(0, 0, 0), (0, 5, 5), (0, nil, nil), (3, 0, nil)]
    for (weight, count, expected) in cases {
      let list = try list(weight: weight, connections: count)
      let found = try list.balancers(matching: "web")
      #expect(list.connections(toDrained: "10.0.1.4:80", of: found) == expected)
      #expect(list.connections(toDrained: "10.0.1.5:80", of: found) == nil)
    }
  }

  @Test("ls shows health, counts and warnings, and no unknown count as zero")
  func listing() throws {
    let report = try BalancerReport.all(matching: nil, in: list(weight: 0, connections: 5))[0]
    let lines = report.lines(isWide: false).map { $0.split(separator: " ").joined(separator: " ") }
    for line in [
      "10.0.1.4:80 0 5 - - down, drained", "warning b/1 is malformed", "note 10.0.1.4:80: refused",
    ] {
      #expect(lines.contains(line))
    }
    let json = String(decoding: JSONWriter.object(report.write), as: UTF8.self)
    #expect(json.contains(#""connections":5,"bytes_to_backend":null"#))
  }

  @Test("each balancer of an address shows its own state, and warns about its own backends")
  func stateOfSeveralPorts() throws {
    var address = try self.list(weight: 1, connections: 0).addresses[0]
    let plan = try adding(Self.web, Self.tls)
    #expect(plan.sideEffect?.hasPrefix("--source also applies to web") == true)
    var tls = address.balancers[0]
    (tls.port, tls.backends[0].state) = (443, .up)
    address.balancers.append(tls)
    address.definition = plan.definition
    let list = ServiceAddressList(addresses: [address], nodes: [])
    let lines = try BalancerReport.all(matching: nil, in: list).flatMap { $0.lines(isWide: true) }
    #expect(
      lines.filter { $0.hasPrefix("  state") }
        == [0, 1].map { "  state     \($0) of 1 backends active" })
    #expect(
      DefinitionWarnings(plan.definition).unusableBackends(in: list, notNamedIn: [])
        == ["tcp/80: backend 10.0.1.4:80 is not active: refused"])
  }

  @Test("a backend on a host that may hold the address gets a warning")
  func localBackend() throws {
    let warnings = DefinitionWarnings(try adding(Self.web).definition)
    #expect(warnings.backends(onHostsOf: ["10.0.1.4:7380", "10.0.1.4:7379"]).count == 1)
    #expect(warnings.backends(onHostsOf: ["10.0.1.40:7380"]).isEmpty)
  }
}
