internal import ArgumentParser
internal import ClusterAdmin

/// The `--data` option, which selects a local cluster's directory.
struct DataDirectoryOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp("Directory that contains the data directories n1, n2, …", valueName: "dir"))
  var data = Self.defaultData

  static let defaultData = "quoin-data"

  /// The data directory for commands that act on one member. If `--data` has its default value and
  /// that directory does not exist, this falls back to the data directory of the node installed on
  /// this machine.
  var memberDirectory: String {
    guard data == Self.defaultData, FileKind.of(data) == .missing else { return data }
    return InstalledNode.directory ?? data
  }

  /// The `--data` argument to include in a suggested command. Empty for the default directory.
  var option: String { data == Self.defaultData ? "" : " --data \(data)" }
}
