package import AdminSupport
internal import ClusterBootstrap
internal import Determinism
internal import Glibc
package import KeyValueClient
internal import NIOCore
internal import NetworkTypes
internal import NodeConfig
internal import PosixStorage
package import RaftTypes
internal import WriteAheadLog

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

  /// The cluster whose data the node has, or nil if this user cannot tell.
  package var cluster: ClusterID? {
    data.flatMap { try? LogContents.identity(PosixFileSystem(root: $0, access: .readOnly)).cluster }
  }

  /// Whether `endpoint` is an address of this machine with the node's port, or the node's VIP.
  package func mayListen(at endpoint: Endpoint) -> Bool {
    let vips = (try? ConfigurationFile(path: configuration))?.vipEndpoints ?? []
    if vips.contains(where: { $0.host == endpoint.host && $0.port == endpoint.port }) {
      return true
    }
    let address = SocketAddress(preferringLocal: endpoint.host)
    return basics?.client.port ?? endpoint.port == endpoint.port
      && address.map { PortOwner.bindError($0) == nil } == true
  }

  /// The client addresses of the members in the node's log, and a dialer with its certificates.
  /// They lead to the cluster while the node is down. This reads the whole log.
  package func memberAccess() -> (endpoints: [Endpoint], dialer: Dialer)? {
    guard let data, let contents = try? LogContents(PosixFileSystem(root: data, access: .readOnly))
    else { return nil }
    var membership = contents.snapshots.first?.descriptor.membership
    let covered = contents.snapshots.first?.descriptor.position.index ?? .zero
    for case .entry(let entry) in contents.slots where entry.index > covered {
      switch entry.payload {
      case .genesis(_, let found), .membership(let found): membership = found
      case .command, .termStart, .address, .level, .snapshotMark: break
      }
    }
    let dialer = Dialer()
    dialer.encrypt(asRunningNodeIn: data)
    let endpoints = membership?.members.values.compactMap { Endpoint($0.clientAddress) }
    return endpoints.map { (dialer.secured($0), dialer) }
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
    // 2027-01-04T14:16:31+0000 notice node 3: [QuoinServer] MESSAGE
    let words = line.split(separator: " ", maxSplits: 4)
    let isText =
      words.count == 5 && words[0].count == 24 && words[2] == "node" && words[3].hasSuffix(":")
    let isJSON = line.hasPrefix(#"{"time":"#) && line.contains(#""logger":"node "#)
    let isCrash =
      words.first?.contains(".swift:") == true && line.contains(": Fatal error")
      || words.count <= 2 && line.contains("[0x") && line.hasSuffix("]")
    return isText || isJSON || isCrash
      || ["kvnode: ", "vipguard: ", "fatal signal"].contains(where: line.hasPrefix)
  }
}
