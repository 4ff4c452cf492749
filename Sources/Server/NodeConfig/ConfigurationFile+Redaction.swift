extension ConfigurationFile {
  /// The settings without comments, and with a placeholder for each value that may be a secret.
  /// `secrets` has those values, which errors and logs may quote.
  package var redacted: (lines: [String], secrets: [String]) {
    var (lines, secrets): ([String], [String]) = ([], [])
    for (name, node) in entries {
      let values = (node.sequence ?? [node]).compactMap(\.string)
      let isSafe = ConfigurationKey(rawValue: name).map { key in values.allSatisfy(key.isSafe) }
      if isSafe != true { secrets += values }
      // Without a space after the colon, YAML takes the value for a part of the name.
      let isName = name.allSatisfy { $0.isLowercase || $0 == "." || $0 == "_" }
      if !isName { secrets.append(name) }
      let value = isSafe == true ? values.joined(separator: ", ") : "REDACTED"
      lines.append("\(isName ? name : "REDACTED"): \(value)")
    }
    return (lines, secrets)
  }
}

extension ConfigurationKey {
  /// These name a file or a program, but people also put the secret or arguments there.
  package static let sensitive: [Self] = [
    .clusterSecret, .clusterRestore, .tlsKey, .tlsCertificate, .tlsUsers, .backupCommand, .backupTo,
    .vipCommand,
  ]

  fileprivate func isSafe(_ value: String) -> Bool {
    guard Self.sensitive.contains(self) else { return !value.contains(where: \.isNewline) }
    return self != .clusterSecret && value.hasPrefix("/") && !value.contains(where: \.isWhitespace)
  }
}
