import Credentials
import Determinism
import NodeConfig

extension TokenLifetimes {
  init(_ values: ConfigurationValues) throws(ConfigurationError) {
    func read(_ key: ConfigurationKey) throws(ConfigurationError) -> UInt64? {
      guard let text = values[key] else { return nil }
      let duration = DurationText(text)
      guard duration.unit != nil, let length = duration.milliseconds(defaultUnit: .seconds),
        (5000...365 * DurationText.Unit.days.rawValue).contains(length)
      else { throw .invalidValue(key, text, "a duration from 5s to 365d, such as 12h") }
      return length
    }
    self.init()
    fixed = try read(.authTokenLifetime) ?? fixed
    idle = try read(.authTokenIdle) ?? idle
  }
}
