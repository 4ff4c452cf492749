package import AdminSupport
internal import Glibc
package import NetworkTypes
package import NodeConfig
package import PosixStorage
internal import SystemPackage
internal import WriteAheadLog

/// The nodes of a cluster whose data directories lie side by side: DIR/n1, DIR/n2, …
package struct LocalCluster: Sendable {
  /// One node of the cluster.
  package struct Node: Sendable {
    /// DIR/nK.
    let directory: String
    /// The data directory: the same, unless node.yaml names another.
    package let data: String
    package let file: NodeFile

    package var configuration: String { directory + "/" + NodeFile.name }
    package var log: String { directory + "/kvnode.log" }
  }

  /// Absolute.
  package let directory: String
  /// Ascending by id.
  package let nodes: [Node]

  /// Reads what `cluster init` wrote; no nodes when there is nothing.
  package init(directory: String) throws(CommandFailure) {
    self.directory = try Paths.absolute(directory)
    var nodes: [Node] = []
    for path in try Self.nodeDirectories(self.directory) {
      guard let file = try Self.nodeFile(path) else { continue }
      nodes.append(Node(directory: path, data: try Self.data(of: path, file), file: file))
    }
    self.nodes = nodes.sorted { $0.file.id < $1.file.id }
  }

  /// The node with this ID; throws if there is none.
  package func node(_ id: UInt64) throws(CommandFailure) -> Node {
    guard let node = nodes.first(where: { $0.file.id == id }) else {
      let known = nodes.map { "\($0.file.id)" }.joined(separator: ", ")
      throw CommandFailure(
        """
        \(directory) has no node \(id) (found: \(known)); use --empty to start it with an empty \
        data directory
        """,
        status: .usage)
    }
    return node
  }

  /// The virtual address and then the nodes: what a client of this cluster connects to.
  package var addresses: [HostPort] {
    (nodes.first?.file.virtualAddress.map { [$0] } ?? []) + nodes.map(\.file.client)
  }

  /// The process that has locked a data directory.
  package static func holder(of directory: String) throws(CommandFailure) -> LockHolder? {
    do throws(LockFault) {
      return try DirectoryLock.holder(of: directory)
    } catch {
      throw CommandFailure("cannot open \(directory): \(error)")
    }
  }

  /// Every directory that a node of the cluster may run on: DIR/nK, whatever it contains, and those
  /// that `node.data` names.
  package static func dataDirectories(_ directory: String) throws(CommandFailure) -> [String] {
    let moved = try LocalCluster(directory: directory).nodes.map(\.data)
    let own = try nodeDirectories(directory)
    return own + moved.filter { !own.contains($0) }
  }

  /// Whether a node's directory has more than certificates and leftovers. Data without a readable
  /// identity counts too.
  package static func hasData(_ path: String) throws(CommandFailure) -> Bool {
    try !names(in: path).allSatisfy(NodeDirectory.isNothing)
  }

  /// Every DIR/n<number>, whatever is in it; none when DIR does not exist.
  static func nodeDirectories(_ directory: String) throws(CommandFailure) -> [String] {
    try names(in: directory).filter { name in
      name.first == "n" && UInt64(name.dropFirst()) != nil
    }
    .map { directory + "/" + $0 }.sorted()
  }

  /// The names in a directory; empty when there is none.
  static func names(in directory: String) throws(CommandFailure) -> [String] {
    do throws(FileFault) {
      return try PosixFileSystem(root: directory, access: .readOnly).list("")
    } catch {
      if case .notFound = error { return [] }
      guard access(directory, R_OK | X_OK) == 0 || errno != EACCES else {
        throw CommandFailure("cannot read \(directory): permission denied; run as root")
      }
      throw CommandFailure("cannot read \(directory): \(error)")
    }
  }

  /// Whoever moves or copies a cluster's directory means what lies in it. So a `node.data` that
  /// names another place does not count when that is gone, or is a node's directory of its own: the
  /// one that this was copied from.
  private static func data(of directory: String, _ file: NodeFile) throws(CommandFailure) -> String
  {
    guard let named = file.data else { return directory }
    let place = try Paths.absolute(named)
    guard place != directory, try Paths.exists(place) else { return directory }
    guard let other = try? nodeFile(place) else { return place }
    return other.data == nil || other.data == named ? directory : place
  }

  /// The node.yaml in a data directory; nil if there is none.
  package static func nodeFile(_ directory: String) throws(CommandFailure) -> NodeFile? {
    let path = directory + "/" + NodeFile.name
    guard try Paths.exists(path) else { return nil }
    guard let file = NodeFile(try configuration(at: path)) else {
      throw CommandFailure(
        "\(path) lacks node.id, listen.client or listen.peer; add the missing keys")
    }
    return file
  }

  /// Reads a configuration file.
  package static func configuration(at path: String) throws(CommandFailure) -> ConfigurationFile {
    do { return try ConfigurationFile(path: path) } catch { throw CommandFailure("\(error)") }
  }
}
