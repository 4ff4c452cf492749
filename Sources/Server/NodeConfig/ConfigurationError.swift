/// An error in a node's configuration.
package enum ConfigurationError: Error, CustomStringConvertible {
  case unknownFlag(String)
  case missingValue(String)
  case repeated(String)
  case unexpectedList(String, file: String)
  case unreadable(file: String, reason: String)
  case unknownKey(String, file: String)
  case missing(ConfigurationKey)
  case invalidValue(ConfigurationKey, String, String)
  case ambiguous(ConfigurationKey, String)
  case conflict(ConfigurationKey, ConfigurationKey, String)

  package var description: String {
    switch self {
    case .unknownFlag(let flag):
      "unknown option \(flag); the options are --config, "
        + ConfigurationKey.allCases.map(\.flag).joined(separator: ", ")
    case .missingValue(let flag): "\(flag) needs a value"
    case .repeated(let flag): "\(flag) is specified more than once"
    case .unexpectedList(let key, let file): "\(file): \(key) must be a single value, not a list"
    case .unreadable(let file, let reason): "cannot load \(file): \(reason)"
    case .unknownKey(let key, let file):
      "\(file): unknown key \(key); the keys are "
        + ConfigurationKey.allCases.map(\.rawValue).joined(separator: ", ")
    case .missing(let key):
      """
      \(key.rawValue) is not set; specify it in the configuration file, as \(key.flag) or as \
      \(key.variable)
      """
    case .invalidValue(let key, let value, let expected):
      "\(key.rawValue): \"\(value)\" is invalid; expected \(expected)"
    case .ambiguous(let key, let problem): "\(key.rawValue): \(problem)"
    case .conflict(let one, let other, let explanation):
      "\(one.rawValue) and \(other.rawValue) conflict: \(explanation)"
    }
  }
}
