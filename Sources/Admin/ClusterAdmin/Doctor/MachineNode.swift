package import AdminSupport
internal import ClusterBootstrap
internal import Glibc
package import KeyValueClient
internal import NodeConfig
internal import RaftTypes

/// A node that is configured on this machine, whether or not it can start.
package struct MachineNode: Sendable {
  let configuration: String
  /// Nil if the configuration is invalid, or is that of a container.
  let basics: BasicNodeConfiguration?
  let data: String?
  /// The log file. Nil for the installed node, which logs to the journal.
  let logFile: String?

  var id: NodeID? { basics.map { NodeID($0.id) } }
  package var endpoint: Endpoint? { basics.map { Endpoint($0.client) } }

  package static var installed: MachineNode? {
    guard access(InstalledNode.configuration, F_OK) == 0 else { return nil }
    let basics = InstalledNode.find()
    return MachineNode(
      configuration: InstalledNode.configuration, basics: basics, data: basics?.data, logFile: nil)
  }

  /// The nodes of a cluster that `kvctl cluster init` has created.
  package static func all(in directory: String) throws(CommandFailure) -> [MachineNode] {
    try LocalCluster.nodeDirectories(Paths.absolute(directory)).compactMap { path in
      let file = "\(path)/\(ConfigurationFile.name)"
      guard access(file, F_OK) == 0 else { return nil }
      let basics = (try? ConfigurationFile(path: file)).flatMap(BasicNodeConfiguration.init)
      let data = basics?.data.map { $0.hasPrefix("/") ? $0 : "\(path)/\($0)" }
      return MachineNode(
        configuration: file, basics: basics, data: data ?? path, logFile: path + "/kvnode.log")
    }
  }

  /// The end of the log, with only the lines that Quoin's programs and systemd wrote. Those of
  /// hooks and checks are left out, because they may hold anything.
  func log(lines count: Int) async throws(CommandFailure) -> [String] {
    let units = [SystemdController.unit, SystemdController.guardUnit].map { "--unit=\($0)" }
    let command =
      logFile.map { ["tail", "-n", "\(count)", "--", $0] }
      ?? ["journalctl", "--quiet", "--no-hostname", "--output=short-iso", "--lines=\(count)"]
      + units
    return try await ProgramOutput.lines(of: command).filter { line in
      let words = line.split(separator: " ", maxSplits: 2)
      guard logFile == nil, words.count == 3 else { return Self.isOwn(line[...]) }
      return words[1].hasPrefix("systemd[") || Self.isOwn(words[2])
    }
  }

  private static func isOwn(_ line: Substring) -> Bool {
    let words = line.split(separator: " ", maxSplits: 3)
    let isText =
      words.count == 4 && words[2] == "node" && words[0].first?.isNumber == true
    let isJSON = line.hasPrefix(#"{"time":"#) && line.contains(#""logger":"node "#)
    let isCrash =
      line.contains(": Fatal error: ") || line.contains(") [0x") || line.contains(")[0x")
    return isText || isJSON || isCrash
      || ["kvnode: ", "vipguard: ", "fatal signal"].contains(where: line.hasPrefix)
  }
}
