/// A node's configuration as text, merged from the file and the values that override it.
package struct ConfigurationValues {
  private let values: [ConfigurationKey: [String]]
  /// The path of the configuration file, from which the data directory is located. Nil if there is
  /// no file, or if an override such as a flag or environment variable sets `node.data`.
  package let fileLocatingData: String?
  /// Warnings about parts of the file that were ignored, such as unsupported YAML tags.
  package let warnings: [String]

  /// A flag overrides the environment, which overrides the file.
  package init(_ flags: NodeCommandLine, environment: [String: String]) throws(ConfigurationError) {
    var overrides: [ConfigurationKey: [String]] = [:]
    for key in ConfigurationKey.allCases {
      overrides[key] = flags.values[key] ?? environment[key.variable].map { [$0] }
    }
    try self.init(file: flags.file, overrides: overrides)
  }

  /// Loads `file` and overrides its values with `settings`, whose keys are dotted names such as
  /// `log.level`.
  package init(file: String?, settings: [String: String]) throws(ConfigurationError) {
    var overrides: [ConfigurationKey: [String]] = [:]
    for (name, value) in settings.sorted(by: <) {
      guard let key = ConfigurationKey(rawValue: name) else {
        throw .unknownKey(name, file: "settings")
      }
      overrides[key] = [value]
    }
    try self.init(file: file, overrides: overrides)
  }

  private init(file: String?, overrides: [ConfigurationKey: [String]]) throws(ConfigurationError) {
    let stored = try file.map { path throws(ConfigurationError) in
      try ConfigurationFile(path: path)
    }
    try self.init(stored, overrides: overrides)
  }

  package init(_ stored: ConfigurationFile?, overrides: [ConfigurationKey: [String]] = [:])
    throws(ConfigurationError)
  {
    let merged = overrides.merging(try stored?.values() ?? [:]) { override, _ in override }
    values = Dictionary(uniqueKeysWithValues: merged.map { ($0, $1.map($0.canonical)) })
    warnings = stored?.warnings ?? []
    fileLocatingData = overrides[.nodeData] == nil ? stored?.path : nil
    for key in ConfigurationKey.allCases where key.isQuantity {
      // YAML splits `[1,5h]` into two items. A first item under three characters is too small for a
      // revision count, so rejoin without a space to detect the decimal comma.
      let items = values[key] ?? []
      let text = items.joined(separator: (items.first?.count ?? 0) < 3 ? "," : ", ")
      if let problem = AmbiguousNumber.problem(in: text) { throw .ambiguous(key, problem) }
    }
  }

  /// The value of `key` as a string. A list is returned as comma-separated text.
  package subscript(key: ConfigurationKey) -> String? { values[key]?.joined(separator: ",") }

  /// The items of a YAML list, of repeated flags or of comma-separated text; nil if not set.
  package func list(_ key: ConfigurationKey) -> [String]? {
    values[key]?.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }
      .map { $0.split(whereSeparator: \.isWhitespace) }.map { words in
        // `1h 30m` is one duration, but `1 5h` is not 15 hours, and `db1 db2` is not one name.
        let numbers = words.dropLast().contains { $0.last?.isNumber == true }
        let isSpacedUnit = words.count == 2 && words[1].first?.isLetter == true
        return words.joined(separator: key.isQuantity && (!numbers || isSpacedUnit) ? "" : " ")
      }
  }

  package func isOn(_ key: ConfigurationKey) throws(ConfigurationError) -> Bool? {
    guard let text = self[key] else { return nil }
    guard text == "on" || text == "off" else { throw .invalidValue(key, text, "on or off") }
    return text == "on"
  }

  /// The value, which must be set and not empty.
  package func required(_ key: ConfigurationKey) throws(ConfigurationError) -> String {
    guard let value = self[key], !value.isEmpty else { throw .missing(key) }
    return value
  }
}
