/// The configured values as text. A flag overrides the environment, which overrides the file.
struct Values {
  private var values: [ConfigurationKey: [String]]

  init(_ flags: Flags, environment: [String: String]) throws(ConfigurationFault) {
    values = try flags.file.map(ConfigurationFile.read) ?? [:]
    for key in ConfigurationKey.allCases {
      if let value = flags.values[key] ?? environment[key.variable].map({ [$0] }) {
        values[key] = value
      }
    }
  }

  subscript(key: ConfigurationKey) -> String? { values[key]?.joined(separator: ",") }

  /// The items of a YAML list, of repeated flags or of comma-separated text; nil if not set.
  func list(_ key: ConfigurationKey) -> [String]? {
    values[key]?.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }
      .map { String($0.filter { !$0.isWhitespace }) }
  }

  func required(_ key: ConfigurationKey) throws(ConfigurationFault) -> String {
    guard let value = self[key], !value.isEmpty else { throw .missing(key) }
    return value
  }

  func endpoint(_ key: ConfigurationKey) throws(ConfigurationFault) -> Endpoint {
    let text = try required(key)
    guard let endpoint = Endpoint(text) else {
      throw .unusable(key, text, "host:port, such as 127.0.0.1:7381 or [::1]:7381")
    }
    return endpoint
  }
}
