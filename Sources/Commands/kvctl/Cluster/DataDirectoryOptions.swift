internal import ArgumentParser
internal import ClusterAdmin

/// The `--data` option, which selects a local cluster's directory.
struct DataDirectoryOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp("Directory that contains the data directories n1, n2, …", valueName: "dir"))
  var data = Self.defaultData

  static let defaultData = "quoin-data"

  /// The directory for commands that act on a member. Falls back to the installed node's if the
  /// default directory does not exist.
  var memberDirectory: String {
    guard data == Self.defaultData, FileKind.of(data) == .missing else { return data }
    return InstalledNode.directory ?? data
  }

  /// The `--data` argument to include in a suggested command. Empty for the default directory.
  var option: String { data == Self.defaultData ? "" : " --data \(data)" }
}
