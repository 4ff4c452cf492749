/// kvnode's command line. An unknown, repeated or empty flag is an error.
package struct NodeCommandLine {
  /// The configuration file, if one is named.
  package private(set) var file: String?
  /// The flag values by configuration key. Only list-valued keys can have more than one value.
  package private(set) var values: [ConfigurationKey: [String]] = [:]

  package init(_ arguments: [String]) throws(ConfigurationError) {
    var rest = arguments.dropFirst()
    while let argument = rest.popFirst() {
      let parts = argument.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      let flag = String(parts[0])
      let key = ConfigurationKey.allCases.first { $0.flag == flag }
      guard key != nil || flag == "--config" else { throw .unknownFlag(argument) }
      guard let value = parts.count == 2 ? String(parts[1]) : rest.popFirst(), !value.isEmpty
      else { throw .missingValue(flag) }
      if let key {
        guard key.isList || values[key] == nil else { throw .repeated(flag) }
        values[key, default: []].append(value)
      } else {
        guard file == nil else { throw .repeated(flag) }
        file = value
      }
    }
  }
}
