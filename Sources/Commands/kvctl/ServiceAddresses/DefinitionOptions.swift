internal import ArgumentParser
internal import ClientProtocol
internal import KeyValueClient

/// Selects which of `Record.fields` a command offers as command-line options.
protocol OptionFields: Sendable {
  associatedtype Record: DefinitionRecord
  static func includes(_ key: String) -> Bool
}

enum AddressFields: OptionFields {
  typealias Record = ServiceAddressDefinition
  static func includes(_ key: String) -> Bool { !["address", "extra_checks"].contains(key) }
}

/// The service address settings that `balancer add` and `balancer set` also accept.
enum BalancerAddressFields: OptionFields {
  typealias Record = ServiceAddressDefinition
  static func includes(_ key: String) -> Bool { ["source", "nodes", "quorum"].contains(key) }
}

enum BalancerFields: OptionFields {
  typealias Record = ServiceAddressDefinition.Balancer
  static func includes(_ key: String) -> Bool {
    !["name", "port", "protocol", "drained"].contains(key)
  }
}

/// One option for each field. ArgumentParser finds options by reflection and fills them by
/// decoding, so this type implements both from the field table.
struct DefinitionOptions<Fields: OptionFields>: ParsableArguments, CustomReflectable {
  private struct Key: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }
    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
  }

  private var values: [(key: String, text: String)] = []
  /// The values of `--check`, the only option that may be repeated.
  private var checks: [String] = []

  private static var fields: [DefinitionField<Fields.Record>] {
    Fields.Record.fields.filter { Fields.includes($0.key) }
  }

  init() {}

  init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: Key.self)
    for field in Self.fields {
      let key = Key(stringValue: field.key)
      guard field.key != "check" else {
        checks = try container.decode(Option<[String]>.self, forKey: key).wrappedValue
        continue
      }
      let text =
        field.kind == .flag
        ? try container.decode(Flag<Bool>.self, forKey: key).wrappedValue ? "true" : nil
        : try container.decode(Option<String?>.self, forKey: key).wrappedValue
      if let text { values.append((field.key, text)) }
    }
  }

  var customMirror: Mirror {
    Mirror(self, children: Self.fields.map { (label: $0.key, value: $0.declaration) })
  }

  func validate() throws {
    guard checks.dropFirst().count <= ServiceAddressOptions.maxExtraProbes else {
      throw ValidationError(
        "--check may be given at most \(ServiceAddressOptions.maxExtraProbes + 1) times")
    }
    for field in Self.fields where field.kind == .number && !field.isList {
      for (key, text) in values where key == field.key && UInt64(text) == nil {
        throw ValidationError("--\(field.optionName): '\(text)' is not a whole number")
      }
    }
    for field in Self.fields where field.kind == .duration {
      for (key, text) in values where key == field.key && (UInt64(text) ?? 0) > 0 {
        throw ValidationError("--\(field.optionName) needs a unit, as in \(text)s or \(text)ms")
      }
    }
    for (key, list) in values where key == "backends" {
      for text in list.split(separator: ",") where LoadBalancerConfig.Backend(text) == nil {
        throw ValidationError(
          "--backends: '\(text)' is not IP:PORT, or IP:PORT=WEIGHT with a weight from 0 to 1000")
      }
    }
  }

  func apply(to record: inout Fields.Record) throws {
    if let first = checks.first {
      try record.set("check", text: first)
      try record.set("extra_checks", items: Array(checks.dropFirst()))
    }
    for (key, text) in values {
      if key == "nodes", let ids = try NodeIDListParser.parse(text, option: "--nodes") {
        try record.set(key, items: ids.map { "\($0)" })
      } else {
        try record.set(key, text: text)
      }
    }
  }
}

extension DefinitionField {
  /// `--timeout` is taken: it is every command's request timeout.
  var optionName: String { key == "timeout" ? "check-timeout" : key.replacing("_", with: "-") }

  fileprivate var declaration: Any {
    let name = NameSpecification.customLong(optionName)
    guard key != "check" else {
      let text = ArgumentHelp(help + " Repeat it for several checks.", valueName: "value")
      return Option<[String]>(wrappedValue: [], name: name, help: text)
    }
    let value: String
    switch kind {
    case .flag: return Flag<Bool>(wrappedValue: false, name: name, help: ArgumentHelp(help))
    case .text: value = "value"
    case .number: value = "n"
    case .duration: value = "time"
    case .choice(let names): value = names.joined(separator: "|")
    }
    let text = help + (defaultText.map { " Default: \($0)." } ?? "")
    return Option<String?>(
      name: name, help: ArgumentHelp(text, valueName: value + (isList ? ",…" : "")))
  }
}
