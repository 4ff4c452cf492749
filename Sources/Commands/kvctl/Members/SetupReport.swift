internal import JSONText

/// The result of `kvctl setup`.
struct SetupReport {
  /// This machine's node ID. Nil in the dry run of a join, which has not been assigned one.
  let node: UInt64?
  var changes: [String]
  var lines: [String]
  /// The values of `--join` for further machines of a new cluster.
  var joinTokens: [String] = []
  /// The flags that this machine lacks to be a standby. Nil if they were not determined.
  var standbyFlags: [String]?

  /// The initial members that must still start before the cluster can be bootstrapped.
  var absentFounders: [String] = []
  var isDryRun = false

  /// Prints the result of a dry run. Throws if there are changes, as `kvctl apply --dry-run` does.
  static func preview(on node: UInt64?, _ changes: [String], as format: OutputFormat) throws {
    let title = changes.isEmpty ? "nothing would change" : "setup would:"
    try SetupReport(
      node: node, changes: changes, lines: [title] + changes.map { "  " + $0 }, isDryRun: true
    ).print(as: format)
    guard changes.isEmpty else {
      throw CommandFailure("this machine differs from the options", status: .negative)
    }
  }

  /// The report for rerunning setup on a machine that is already a node.
  static func repeated(on node: UInt64, changes: [String]) -> SetupReport {
    let outcome = changes.isEmpty ? "nothing was changed" : "changes:"
    return SetupReport(
      node: node, changes: changes,
      lines: ["this machine is already node \(node); \(outcome)"] + changes.map { "  " + $0 })
  }

  func print(as format: OutputFormat) throws(OutputError) {
    let json = JSONWriter.object {
      if let node { $0.member("node", node) }
      if isDryRun { $0.member("dry_run", true) }
      if !absentFounders.isEmpty { $0.member("waiting_for", absentFounders) }
      $0.member("changed", !changes.isEmpty)
      $0.member("changes", changes)
      $0.member("join_tokens", joinTokens)
      if let standbyFlags { $0.member("standby_flags", standbyFlags) }
    }
    try Printer.print(as: format, json: json, lines)
  }
}
