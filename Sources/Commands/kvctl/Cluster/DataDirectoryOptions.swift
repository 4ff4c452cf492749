internal import ArgumentParser
internal import ClusterAdmin

/// The `--data` option, which selects a local cluster's directory.
struct DataDirectoryOptions: ParsableArguments {
  @Option(
    name: .customLong("data"),
    help: ArgumentHelp(
      "Directory that contains the data directories n1, n2, … Default: \(defaultData).",
      valueName: "dir"))
  private var given: String?

  static let defaultData = "quoin-data"

  var data: String { given ?? Self.defaultData }

  /// The data directory for commands that act on one member. The installed node's directory takes
  /// precedence over `./quoin-data`, which any user could have created.
  var memberDirectory: String { given ?? InstalledNode.directory ?? Self.defaultData }

  /// The `--data` argument to include in a suggested command. Empty if none was given.
  var option: String { given.map { " --data \($0)" } ?? "" }
}
