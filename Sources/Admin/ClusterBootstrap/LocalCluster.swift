package import AdminSupport
internal import DurableFiles
internal import Glibc
package import NetworkTypes
package import NodeConfig
package import PosixStorage
internal import SystemPackage
internal import WriteAheadLog

/// A cluster whose node directories share one parent: DIR/n1, DIR/n2, …
package struct LocalCluster: Sendable {
  /// One node of the cluster.
  package struct Node: Sendable {
    /// The node's directory, `DIR/n<ID>`.
    let directory: String
    /// The data directory. Equal to `directory` unless node.yaml overrides it.
    package let data: String
    package let file: BasicNodeConfiguration

    package var configuration: String { directory + "/" + BasicNodeConfiguration.name }
    package var log: String { directory + "/kvnode.log" }
  }

  /// The absolute path of the cluster's directory.
  package let directory: String
  /// The nodes, in ascending order of ID.
  package let nodes: [Node]

  /// Loads the cluster that `cluster init` created. `nodes` is empty if there is none.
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

  /// The client endpoints: the virtual IP, then the nodes.
  package var addresses: [HostPort] {
    (nodes.first?.file.virtualAddress.map { [$0] } ?? []) + nodes.map(\.file.client)
  }

  /// The process that has locked a data directory.
  package static func holder(of directory: String) throws(CommandFailure) -> LockHolder? {
    do throws(DirectoryLockError) {
      return try DirectoryLock.holder(of: directory)
    } catch {
      throw CommandFailure("cannot open \(directory): \(error)")
    }
  }

  /// Returns all possible data directories: every `n<ID>` subdirectory, even if empty, and any path
  /// configured as `node.data`.
  package static func dataDirectories(_ directory: String) throws(CommandFailure) -> [String] {
    let moved = try LocalCluster(directory: directory).nodes.map(\.data)
    let own = try nodeDirectories(directory)
    return own + moved.filter { !own.contains($0) }
  }

  /// Returns whether a node's directory contains data, meaning anything other than certificates,
  /// the lock file, staged files and an unfinished format. Data counts even if the node's identity
  /// file is missing or unreadable.
  package static func hasData(_ path: String) throws(CommandFailure) -> Bool {
    if try isPartlyFormatted(path) { return false }
    return try !names(in: path).allSatisfy(NodeDirectory.isNonData)
  }

  /// Whether a joining node has begun to format the directory. Its next start would begin again.
  /// A directory with its own node.yaml belongs to a local cluster, and still counts as data.
  package static func isPartlyFormatted(_ path: String) throws(CommandFailure) -> Bool {
    let names = try names(in: path)
    return names.contains("identity.partial") && !names.contains("identity")
      && !names.contains(BasicNodeConfiguration.name)
  }

  /// Returns the paths of all `n<ID>` entries in `directory`, or an empty array if it does not
  /// exist.
  package static func nodeDirectories(_ directory: String) throws(CommandFailure) -> [String] {
    try names(in: directory).filter { name in
      name.first == "n" && UInt64(name.dropFirst()) != nil
    }
    .map { directory + "/" + $0 }.sorted()
  }

  /// Lists a directory. Empty if the directory does not exist.
  static func names(in directory: String) throws(CommandFailure) -> [String] {
    do throws(FileSystemError) {
      return try PosixFileSystem(root: directory, access: .readOnly).list("")
    } catch {
      if case .notFound = error { return [] }
      guard access(directory, R_OK | X_OK) == 0 || errno != EACCES else {
        throw CommandFailure("cannot read \(directory): permission denied; run as root")
      }
      throw CommandFailure("cannot read \(directory): \(error)")
    }
  }

  /// Returns a node's data directory. The `node.data` setting is ignored if its path no longer
  /// exists, or if it points to the original of a copied node directory. This makes a moved or
  /// copied cluster use its own data.
  private static func data(of directory: String, _ file: BasicNodeConfiguration)
    throws(CommandFailure) -> String
  {
    guard let named = file.data else { return directory }
    let path = try Paths.absolute(named)
    guard path != directory, try Paths.exists(path) else { return directory }
    guard let other = try? nodeFile(path) else { return path }
    return other.data == nil || other.data == named ? directory : path
  }

  /// The node.yaml in a data directory; nil if there is none.
  package static func nodeFile(_ directory: String) throws(CommandFailure)
    -> BasicNodeConfiguration?
  {
    let path = directory + "/" + BasicNodeConfiguration.name
    guard try Paths.exists(path) else { return nil }
    guard let file = BasicNodeConfiguration(try configuration(at: path)) else {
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

extension LocalCluster {
  /// Writes `listen.users` into the files that lack it, so that all nodes agree after a restart.
  package func record(_ users: ListenUsers) throws(CommandFailure) {
    for path in nodes.filter({ $0.file.users == nil }).map(\.configuration) {
      guard let file = try Self.configuration(at: path).merging([(.listenUsers, users.rawValue)])
      else { throw CommandFailure("cannot set listen.users in \(path); edit the file manually") }
      do { try DurableFile.update(path, to: file.text) } catch { throw CommandFailure("\(error)") }
    }
  }
}
