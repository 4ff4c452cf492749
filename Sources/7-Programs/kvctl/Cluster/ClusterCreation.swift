internal import Certificates
internal import EntryFormat
internal import FoundationEssentials
internal import Glibc
internal import KeyValueClient
internal import PosixStorage
internal import RaftTypes
internal import SystemPackage
internal import WriteAheadLog

/// Creates a cluster: once, and only where nothing was.
///
/// The data of every node is prepared whole in its own directory before that of the first takes its
/// place there (`EpochChange`): an interrupted creation is begun anew, or finished once the first
/// node has its data. No directory changes its name, so each may be a mount point.
///
/// A directory that lost its disks must never become a new, empty cluster under the old addresses
/// (pitfall 69), so any data in DIR is refused, and nothing overrides that.
struct ClusterCreation {
  /// Where the data of a node is prepared.
  typealias Place = Subdirectory<PosixFileSystem>

  let directory: String
  let nodes: [NodeFile]
  /// Nil: connections are plain.
  var authority: Authority?
  /// Whether users must sign in, from the first entries of the log on.
  var isClosed = false

  /// What DIR holds now.
  enum Ground: Equatable {
    case free
    /// These nodes have data, those have none.
    case occupied(full: [String], empty: [String])
    /// Files that kvctl did not make.
    case foreign([String])
  }

  /// Throws, having touched nothing, unless DIR is free.
  func run() throws(CommandFailure) {
    let (cluster, members, genesis) = birth()
    let password = isClosed ? RootPassword.draw() : nil
    let closing = try password.map(RootPassword.closing)
    try run(epoch: cluster.epoch) { (file, place) throws(CommandFailure) in
      guard let member = members.first(where: { $0.id.number == file.id }) else {
        preconditionFailure("ClusterCreation: node \(file.id) is no member")
      }
      let identity = DiskIdentity(
        cluster: cluster, node: member.id, incarnation: member.incarnation)
      do throws(LogFault) {
        try WriteAheadLog.format(
          place, identity, genesis: genesis, level: .newest, command: closing)
      } catch {
        throw CommandFailure("cannot format \(directory)/n\(file.id): \(error)")
      }
    }
    if let password { try RootPassword(in: directory).write(password) }
  }

  /// The same, for directories that `format` fills.
  func run(
    epoch: UInt64, _ format: (NodeFile, Place) throws(CommandFailure) -> Void
  ) throws(CommandFailure) {
    try refuseUnlessFree()
    var locks: [DirectoryLock] = []
    defer { withExtendedLifetime(locks) {} }
    do {
      for path in nodes.map(path) { locks.append(try Self.take(path)) }
      // Somebody may have created a cluster here meanwhile.
      try refuseUnlessFree()
      for path in nodes.map(path) { try Self.clear(path) }
      for node in nodes { try prepare(node, epoch, format) }
    } catch {
      // A disk that is full shall not stay so, and a name not stay taken.
      for path in nodes.map(path).prefix(locks.count) { try? Self.clear(path, withLock: true) }
      try? DirectoryRemoval.removeDirectory(directory)
      throw error
    }
    for path in nodes.map(path) { try Self.finish(path) }
  }

  private func path(_ node: NodeFile) -> String { "\(directory)/n\(node.id)" }

  func refuseUnlessFree() throws(CommandFailure) {
    switch try Self.survey(directory) {
    case .free: break
    case .occupied(let full, let empty): throw refusal(full: full, empty: empty)
    case .foreign(let names):
      throw CommandFailure(
        "\(directory) holds other files (\(names.joined(separator: ", "))): name an empty directory"
      )
    }
  }

  static func survey(_ directory: String) throws(CommandFailure) -> Ground {
    let paths = try LocalCluster.nodeDirectories(directory)
    var full: [String] = []
    var empty: [String] = []
    for path in paths {
      let isEmpty = try LocalCluster.names(in: path).allSatisfy(NodeDirectory.isNothing)
      let name = FilePath(path).lastComponent?.string ?? path
      if isEmpty { empty.append(name) } else { full.append(name) }
    }
    guard full.isEmpty else { return .occupied(full: full, empty: empty) }
    let known = paths.compactMap { FilePath($0).lastComponent?.string }
    let foreign = try LocalCluster.names(in: directory).filter {
      !known.contains($0) && $0 != NodeDirectory.fileSystemsOwn
    }
    return foreign.isEmpty ? .free : .foreign(foreign.sorted())
  }

  private func refusal(full: [String], empty: [String]) -> CommandFailure {
    let missing =
      empty + nodes.map { "n\($0.id)" }.filter { !full.contains($0) && !empty.contains($0) }
    let holders = full.joined(separator: ", ")
    guard !missing.isEmpty else {
      return CommandFailure(
        "\(directory) holds a cluster already (\(holders)): start it with kvctl cluster up --data "
          + "\(directory); nothing was changed")
    }
    return CommandFailure(
      "\(directory): \(holders) hold data, \(missing.joined(separator: ", ")) none: creating a "
        + "cluster here would forget what was acknowledged; restore the missing directories from "
        + "a copy, or move \(directory) away to start anew; nothing was changed")
  }

  private static func take(_ path: String) throws(CommandFailure) -> DirectoryLock {
    do {
      try PosixFileSystem(root: path).makeRoot()
      return try DirectoryLock(directory: path)
    } catch {
      throw CommandFailure("cannot take \(path): \(error)")
    }
  }

  /// Removes what an earlier creation prepared in a directory that holds nothing else.
  private static func clear(_ path: String, withLock: Bool = false) throws(CommandFailure) {
    try DirectoryRemoval.empty(path) { name in
      NodeDirectory.isPreparation(name)
        || withLock && ["lock", CertificateFolder.name].contains(name)
    }
    if withLock { try DirectoryRemoval.removeDirectory(path) }
  }

  private func prepare(
    _ node: NodeFile, _ epoch: UInt64, _ format: (NodeFile, Place) throws(CommandFailure) -> Void
  ) throws(CommandFailure) {
    let change = EpochChange(PosixFileSystem(root: path(node)), epoch: epoch)
    let place: Place
    do throws(LogFault) {
      place = try change.prepare()
    } catch {
      throw CommandFailure("cannot make \(path(node)): \(error)")
    }
    try authority.map { authority throws(CommandFailure) in
      try CertificateFolder(in: path(node)).begin(with: authority, for: node, since: 0)
    }
    try format(node, place)
    try Self.write(node.text, to: "\(path(node))/\(change.prepared)/\(NodeFile.name)")
  }

  private func birth() -> (ClusterID, [Member], Entry) {
    var chance = SystemRandomNumberGenerator()
    let cluster = ClusterID(chance.next(), epoch: 1)
    let members = nodes.map { node in
      Member(
        id: NodeID(node.id), incarnation: DiskIncarnation(chance.next()),
        peerAddress: node.peer.description, clientAddress: node.client.description)
    }
    let genesis = Entry(
      position: LogPosition(term: .zero, index: LogIndex(1)),
      logTime: LogTime(milliseconds: Self.wallClock()),
      payload: .genesis(cluster, Membership(voters: members)))
    return (cluster, members, genesis)
  }

  private static func wallClock() -> UInt64 {
    UInt64(max(0, Date().timeIntervalSince1970) * 1000)
  }

  static func write(_ text: String, to path: String) throws(CommandFailure) {
    do {
      let file = try FileDescriptor.open(
        FilePath(path), .writeOnly, options: [.create, .truncate, .closeOnExec],
        permissions: [.ownerReadWrite, .groupRead, .otherRead])
      try file.closeAfter {
        let directory = FilePath(path).removingLastComponent().string
        Ownership.follow(directory, descriptor: file.rawValue)
        try file.writeAll(text.utf8)
        guard fsync(file.rawValue) == 0 else { throw Errno(rawValue: errno) }
      }
    } catch {
      throw CommandFailure("cannot write \(path): \(error)")
    }
  }
}
