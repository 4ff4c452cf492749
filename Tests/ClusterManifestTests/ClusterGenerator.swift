import AddressDefinition
import BinaryCodec
import ClientProtocol
import Determinism

@testable import ClusterManifest

/// Builds random clusters without the file reader. They draw on the same few addresses and names,
/// so any two overlap.
struct ClusterGenerator {
  var random: SeededRandom

  private static let texts = [
    "on", "No", "null", "~", "007", "1e3", "0x1f", "1:30", "2026-01-02", "<<", "a b", "a #b", "- a",
    "*a", "a: b", "a:", "'\"\\", "a,b", " a ", "\n\r\t\0", "é😀",
    "\u{7f}\u{85}\u{2028}\u{feff}\u{ffff}",
    "web/", "1.2.3.4", "---",
  ]
  /// Each text field takes those that it accepts.
  private static let settings = [
    "web", "off", "010", "/health?a=b", "/", "none", "program:ok", "https://127.0.0.1:8443/a",
    "tcp://127.0.0.1:5432", "10.2.0.1:80", "[fd02::1]:80",
  ]

  mutating func pick<Element>(_ items: [Element]) -> Element {
    items[Int(random.below(UInt64(items.count)))]
  }

  private mutating func subset<Element>(_ items: [Element]) -> [Element] {
    items.filter { _ in random.chance(1, in: 3) }
  }

  mutating func cluster() throws -> StoredCluster {
    var cluster = try StoredCluster()
    var free = (1...7).map { "10.0.0.\($0)" } + ["fd00::1", "fd00::2", "fd00::3"]
    for _ in 0..<3 {
      let definition = address(from: free)
      free.removeAll(where: definition.resources.contains)
      cluster.state.addresses.append(definition)
    }
    let names = Self.texts.filter(AuthChange.isName)
    let roles = subset(names)
    cluster.state.roles = roles.map {
      RoleView(name: $0, permissions: (0..<random.below(3)).map { _ in permission() })
    }
    let users = subset(names)
    cluster.state.users = (users.isEmpty ? [names[0]] : users).map {
      ($0, subset(roles + ["root"]))
    }
    try cluster.run([])
    return cluster
  }

  private mutating func permission() -> Permission {
    let key = pick([Bytes(pick(Self.texts).utf8), [UInt8(random.below(256)), 0xff]])
    let ranges: [KeyRange] = [
      .key(key), .prefix(key), .all, .init(start: key, end: .unbounded),
      .init(start: key, end: .before(key + [0x80])), .init(start: [], end: .before(key)),
    ]
    return Permission(pick(Permission.Access.allCases), on: pick(ranges))
  }

  private mutating func address(from free: [String]) -> ServiceAddressDefinition {
    var definition = ServiceAddressDefinition(pick(free))
    // A unit cannot be changed, so it depends only on the address.
    if definition.address.hasSuffix("1") {
      definition.unit = "u\(definition.address.count).service"
    }
    fill(&definition, \.self, given: ["unit": [], "group": free, "source": free])
    let isV6 = definition.address.contains(":")
    for port: UInt16 in subset([53, 443]) + [80] where random.chance(3, in: 4) {
      let backends = (1...2).map {
        (isV6 ? "[fd01::\($0)]" : "10.1.0.\($0)") + ":\(port)" + pick(["", "=0", "=7"])
      }
      definition.balancers.append(.init(port: port, backends: backends))
      fill(
        &definition, \.balancers[definition.balancers.count - 1],
        given: ["backends": [], "drained": [], "backend_prefix": Self.texts])
    }
    return definition
  }

  /// Follows the field table, so a new field is covered without a change here.
  private mutating func fill<Record: DefinitionRecord>(
    _ definition: inout ServiceAddressDefinition,
    _ path: WritableKeyPath<ServiceAddressDefinition, Record>, given: [String: [String]]
  ) {
    for field in Record.fields where !field.isRequired && random.chance(2, in: 3) {
      let values = given[field.key] ?? Self.values(of: field.kind)
      for _ in 0..<min(4, values.count) {
        var next = definition
        try? next[keyPath: path].set(field.key, items: [pick(values)])
        guard (try? next.stored()) != nil else { continue }
        definition = next
        break
      }
    }
  }

  private static func values(of kind: DefinitionFieldKind) -> [String] {
    switch kind {
    case .text: settings
    case .number: ["1", "2", "3", "100"]
    case .flag: ["true", "false"]
    case .duration: ["0s", "1500ms", "1s", "7s", "1m"]
    case .choice(let choices): choices
    }
  }
}
