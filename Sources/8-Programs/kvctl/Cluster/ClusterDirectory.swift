internal import ArgumentParser

/// Which local cluster.
struct ClusterDirectory: ParsableArguments {
  @Option(
    help: ArgumentHelp("Directory that contains the data directories n1, n2, …", valueName: "dir"))
  var data = Self.defaultData

  static let defaultData = "quoin-data"
}
