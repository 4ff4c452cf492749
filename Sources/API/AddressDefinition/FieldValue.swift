internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The type of a definition's field, with the text form that flags, YAML and JSON share.
protocol FieldValue: Sendable {
  static var fieldKind: DefinitionFieldKind { get }
  /// The valid values, in words that complete the error message "FIELD must be …".
  static var expectedText: String { get }
  init?(fieldText: String)
  var fieldText: String { get }
}

extension FieldValue where Self: LosslessStringConvertible {
  init?(fieldText: String) { self.init(fieldText) }
  var fieldText: String { description }
}

extension FieldValue where Self: RawRepresentable<String> & CaseIterable {
  static var fieldKind: DefinitionFieldKind { .choice(allCases.map(\.rawValue)) }
  static var expectedText: String {
    let names = allCases.map(\.rawValue)
    return names.dropLast().joined(separator: ", ") + " or " + (names.last ?? "")
  }
  init?(fieldText: String) { self.init(rawValue: fieldText.lowercased()) }
  var fieldText: String { rawValue }
}

extension ServiceAddress.Policy: FieldValue {}
extension ServiceAddressDefinition.HookFailure: FieldValue {}
extension ServiceAddressDefinition.Probe: FieldValue {}
extension ServiceAddressDefinition.Quorum: FieldValue {}
extension ServiceAddressDefinition.Balancer.DownAction: FieldValue {}
extension ServiceAddressDefinition.Balancer.Transport: FieldValue {}
extension ServiceAddressDefinition.Balancer.Mode: FieldValue {}
extension ServiceAddressDefinition.Balancer.Affinity: FieldValue {}

extension String: FieldValue {
  static let fieldKind = DefinitionFieldKind.text
  static let expectedText = "text"
}

extension UInt64: FieldValue {
  static let fieldKind = DefinitionFieldKind.number
  static let expectedText = "a whole number"
}

extension UInt16: FieldValue {
  static let fieldKind = DefinitionFieldKind.number
  static let expectedText = "a port from 1 to 65535"
}

extension Bool: FieldValue {
  static let fieldKind = DefinitionFieldKind.flag
  static let expectedText = "true or false"

  init?(fieldText: String) {
    switch fieldText.lowercased() {
    case "true", "yes", "on": self = true
    case "false", "no", "off": self = false
    case _: return nil
    }
  }
}

extension NodeID: FieldValue {
  static let fieldKind = DefinitionFieldKind.number
  static let expectedText = "node IDs, such as 1,2"

  init?(fieldText: String) {
    guard let number = UInt64(fieldText) else { return nil }
    self.init(number)
  }

  var fieldText: String { "\(number)" }
}

extension Duration: FieldValue {
  static let fieldKind = DefinitionFieldKind.duration
  static let expectedText = "a time up to a day, such as 10s or 500ms"

  init?(fieldText: String) {
    guard let count = DurationText(fieldText).milliseconds(defaultUnit: .milliseconds),
      count <= Limits.duration.wholeMilliseconds
    else { return nil }
    self = .milliseconds(count)
  }

  var fieldText: String {
    wholeMilliseconds % 1000 == 0 ? "\(wholeMilliseconds / 1000)s" : "\(wholeMilliseconds)ms"
  }

  init(span: TimeSpan) { self = .milliseconds(span.milliseconds) }
  var span: TimeSpan { .milliseconds(wholeMilliseconds) }
  private var wholeMilliseconds: UInt64 { UInt64(clamping: attoseconds / 1_000_000_000_000_000) }
}
