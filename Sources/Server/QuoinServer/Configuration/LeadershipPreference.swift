import Determinism
import NodeConfig

/// Whether a node should seek or avoid leadership. The preference is enforced by leadership
/// transfers and does not affect elections.
enum LeadershipPreference: Hashable, Sendable {
  case none
  /// The node transfers leadership away if it is elected, and never holds a floating IP.
  case witness
  /// The node requests leadership after being a healthy follower for this long.
  case preferred(after: TimeSpan)

  init(_ values: ConfigurationValues) throws(ConfigurationError) {
    guard try values.isOn(.nodeWitness) != true else {
      let holding: [ConfigurationKey] = [.nodePreferred, .vipAddress, .addressesNetworks]
      if let key = holding.first(where: { values[$0] != nil }) {
        throw .conflict(.nodeWitness, key, "a witness cannot be leader or hold addresses")
      }
      self = .witness
      return
    }
    guard let text = values[.nodePreferred] else {
      self = .none
      return
    }
    let duration = DurationText(text)
    guard let unit = duration.unit, let milliseconds = duration.realMilliseconds(defaultUnit: unit),
      (1000...86_400_000).contains(milliseconds)
    else { throw .invalidValue(.nodePreferred, text, "a delay from 1s to 24h") }
    self = .preferred(after: .milliseconds(UInt64(milliseconds)))
  }
}
