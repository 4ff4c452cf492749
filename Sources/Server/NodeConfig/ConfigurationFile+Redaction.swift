extension ConfigurationFile {
  /// The settings without comments, and with a placeholder for each value that may be a secret.
  /// `secrets` has those values, which errors and logs may quote.
  package var redacted: (lines: [String], secrets: [String]) {
    var (lines, secrets): ([String], [String]) = ([], [])
    for (name, node) in entries {
      let values = (node.sequence ?? [node]).compactMap(\.string)
      let isSafe = ConfigurationKey(rawValue: name).map { key in values.allSatisfy(key.isSafe) }
      if isSafe != true { secrets += values }
      lines.append("\(name): \(isSafe == true ? values.joined(separator: ", ") : "REDACTED")")
    }
    return (lines, secrets)
  }
}

extension ConfigurationKey {
  /// Some keys name a file or a program, but people also put the secret or arguments there.
  fileprivate func isSafe(_ value: String) -> Bool {
    switch self {
    case .clusterSecret: false
    case .tlsKey, .tlsCertificate, .tlsUsers, .backupCommand, .vipCommand, .backupTo,
      .clusterRestore:
      value.hasPrefix("/") && !value.contains(where: \.isWhitespace)
    case _: !value.contains(where: \.isNewline)
    }
  }
}
