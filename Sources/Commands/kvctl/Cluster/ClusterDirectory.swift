internal import ArgumentParser
internal import ClusterAdmin

/// Which local cluster.
struct ClusterDirectory: ParsableArguments {
  @Option(
    help: ArgumentHelp("Directory that contains the data directories n1, n2, …", valueName: "dir"))
  var data = Self.defaultData

  static let defaultData = "quoin-data"

  /// For commands that work on a member: without a local cluster, that of the installed node.
  var ofMember: String {
    guard data == Self.defaultData, FileKind.of(data) == .nothing else { return data }
    return InstalledNode.directory ?? data
  }

  /// What a printed command needs to mean the same directory.
  var option: String { data == Self.defaultData ? "" : " --data \(data)" }
}
