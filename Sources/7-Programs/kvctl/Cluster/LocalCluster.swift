internal import Glibc
internal import KeyValueClient
internal import PosixStorage
internal import SystemPackage
internal import WriteAheadLog

/// The nodes of a cluster whose data directories lie side by side: DIR/n1, DIR/n2, …
struct LocalCluster {
  struct Node {
    /// DIR/nK.
    let directory: String
    /// Where its data is: the same, unless somebody moved it away and said so in node.yaml.
    let data: String
    let file: NodeFile

    var configuration: String { directory + "/" + NodeFile.name }
    var log: String { directory + "/kvnode.log" }

    /// The kvnode that runs on the data.
    func process() throws(CommandFailure) -> NodeProcess? { try NodeProcess.running(on: data) }
  }

  /// Absolute.
  let directory: String
  /// Ascending by id.
  let nodes: [Node]

  /// Reads what `cluster init` wrote; no nodes when there is nothing.
  init(directory: String) throws(CommandFailure) {
    self.directory = try Self.absolute(directory)
    var nodes: [Node] = []
    for path in try Self.nodeDirectories(self.directory) {
      guard let file = try Self.nodeFile(path) else { continue }
      nodes.append(Node(directory: path, data: try Self.data(of: path, file), file: file))
    }
    self.nodes = nodes.sorted { $0.file.id < $1.file.id }
  }

  func node(_ id: UInt64) throws(CommandFailure) -> Node {
    guard let node = nodes.first(where: { $0.file.id == id }) else {
      let known = nodes.map { "\($0.file.id)" }.joined(separator: ", ")
      throw CommandFailure(
        "\(directory) has no node \(id), only \(known); --empty starts one on an empty directory",
        status: .usage)
    }
    return node
  }

  /// The virtual address and then the nodes: what a client of this cluster connects to.
  var endpoints: [Endpoint] {
    (nodes.first?.file.virtualAddress.map { [$0] } ?? []) + nodes.map(\.file.client)
  }

  static func holder(of directory: String) throws(CommandFailure) -> LockHolder? {
    do throws(LockFault) {
      return try DirectoryLock.holder(of: directory)
    } catch {
      throw CommandFailure("cannot look at the lock of \(directory): \(error)")
    }
  }

  /// Every place where a node of DIR may run: its directories, whatever is in them, and the data
  /// that their files name elsewhere.
  static func places(_ directory: String) throws(CommandFailure) -> [String] {
    let moved = try LocalCluster(directory: directory).nodes.map(\.data)
    let own = try nodeDirectories(directory)
    return own + moved.filter { !own.contains($0) }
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
      throw CommandFailure("cannot read \(directory): \(error)")
    }
  }

  static func absolute(_ path: String) throws(CommandFailure) -> String {
    guard !path.isEmpty else {
      throw CommandFailure("a directory's name is empty: is a variable not set?", status: .usage)
    }
    let given = FilePath(path)
    guard !given.isAbsolute else { return given.lexicallyNormalized().string }
    guard let working = getcwd(nil, 0) else {
      throw CommandFailure("the working directory is gone: name an absolute path")
    }
    defer { free(working) }
    return FilePath(String(cString: working)).pushing(given).lexicallyNormalized().string
  }

  /// Whoever moves or copies a cluster's directory means what lies in it. So a `node.data` that
  /// names another place does not count when that is gone, or is a node's directory of its own: the
  /// one that this was copied from.
  private static func data(of directory: String, _ file: NodeFile) throws(CommandFailure) -> String
  {
    guard let named = file.data else { return directory }
    let place = try absolute(named)
    guard place != directory, access(place, F_OK) == 0 else { return directory }
    guard let other = try? nodeFile(place) else { return place }
    return other.data == nil || other.data == named ? directory : place
  }

  /// What `node.yaml` in a data directory says; nil when there is none.
  static func nodeFile(_ directory: String) throws(CommandFailure) -> NodeFile? {
    let path = directory + "/" + NodeFile.name
    guard access(path, F_OK) == 0 else { return nil }
    var input = try TextInput(path)
    let text = String(decoding: try input.readAll(limit: 64 << 10), as: UTF8.self)
    guard let file = NodeFile(text: text) else {
      throw CommandFailure(
        "\(path) lacks node.id, listen.client or listen.peer: write it as cluster init does")
    }
    return file
  }
}
