/// A case in which a check accepts, skips or waits out something that it would otherwise report.
/// Each harness lists its exemptions in one enum, whose raw values are their names.
package protocol Exemption: CaseIterable, RawRepresentable<String>, Sendable {
  /// Why the product is not at fault.
  var reason: String { get }
  var ceiling: Ceiling { get }
}
