internal import JSONText

/// The result of `kvctl setup`.
struct SetupReport {
  let node: UInt64
  var changes: [String]
  var lines: [String]
  /// The values of `--join` for further machines of a new cluster.
  var joinTokens: [String] = []
  /// The flags that this machine lacks to be a standby. Nil if they were not determined.
  var standbyFlags: [String]?

  /// A run on a machine that already was a node, which lists its changes.
  static func repeated(on node: UInt64, changes: [String]) -> SetupReport {
    let outcome = changes.isEmpty ? "nothing was changed" : "changes:"
    return SetupReport(
      node: node, changes: changes,
      lines: ["this machine is already node \(node); \(outcome)"] + changes.map { "  " + $0 })
  }

  func print(as format: OutputFormat) throws(OutputError) {
    let json = JSONWriter.object {
      $0.member("node", node)
      $0.member("changed", !changes.isEmpty)
      $0.member("changes", changes)
      $0.member("join_tokens", joinTokens)
      if let standbyFlags { $0.member("standby_flags", standbyFlags) }
    }
    try Printer.print(as: format, json: json, lines)
  }
}
