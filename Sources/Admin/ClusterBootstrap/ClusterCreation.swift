package import AdminSupport
package import Certificates
internal import DurableFiles
internal import NetworkTypes
package import NodeConfig
package import PosixStorage
internal import RaftTypes
internal import SystemPackage
package import WriteAheadLog

/// Creates the data directories of a new cluster.
///
/// Each node's data is first written to a staging area inside that node's directory. Only when all
/// nodes are staged is the data moved into place (see `RecoveryEpochMigration`). An interrupted
/// creation is completed if any node's data was already moved, and otherwise starts over. The node
/// directories themselves are never renamed, so they may be mount points.
///
/// Creation fails if the directory already contains any data, and no option overrides this. A
/// cluster that lost its disks must never come back empty under its old addresses (pitfall 69).
package struct ClusterCreation {
  /// Where a node's data is staged.
  package typealias StagingDirectory = Subdirectory<PosixFileSystem>

  /// The name prefix that `kvctl setup --reset` gives to an old node directory, which it renames
  /// instead of deleting.
  package static let asidePrefix = "old-"

  package let directory: String
  package let nodes: [BasicNodeConfiguration]
  /// The CA; nil for plaintext connections.
  private let ca: CertificateAuthority?
  private let authentication: InitialAuthentication
  /// Whether the nodes get a `CopyMark`.
  package var isCopy = false

  /// Whether the new cluster starts with authentication enabled, and with which root password. The
  /// first entries of the Raft log apply this choice.
  package enum InitialAuthentication {
    case disabled
    /// The password of root is generated and stored as a `RootPassword`.
    case generatedPassword
    /// The root user gets the given password, which is not saved to a file.
    case password(String)
  }

  package init(
    directory: String, nodes: [BasicNodeConfiguration], ca: CertificateAuthority? = nil,
    authentication: InitialAuthentication = .disabled
  ) {
    self.directory = directory
    self.nodes = nodes
    self.ca = ca
    self.authentication = authentication
  }

  package enum DirectoryContents: Equatable {
    case free
    /// The node directories in `full` contain data; those in `empty` do not.
    case occupied(full: [String], empty: [String])
    /// The directory contains these files, which kvctl did not create.
    case foreign([String])
  }

  /// Creates the cluster. Throws, without changing anything, if the directory already contains data
  /// or unknown files.
  package func run() throws(CommandFailure) {
    let (cluster, members, genesis) = makeGenesis()
    let password: String? =
      switch authentication {
      case .disabled: nil
      case .generatedPassword: RootPassword.generate()
      case .password(let given): given
      }
    let command = try password.map(RootPassword.enablingCommand)
    let saved: String? = if case .generatedPassword = authentication { password } else { nil }
    try run(epoch: cluster.epoch, rootPassword: saved) { (file, staging) throws(CommandFailure) in
      guard let member = members.first(where: { $0.id.number == file.id }) else {
        preconditionFailure("ClusterCreation: node \(file.id) is no member")
      }
      let identity = DiskIdentity(
        cluster: cluster, node: member.id, incarnation: member.incarnation)
      do throws(LogError) {
        try WriteAheadLog.format(
          staging, identity, genesis: genesis, level: .newest, command: command)
      } catch {
        throw CommandFailure("cannot format \(directory)/n\(file.id): \(error)")
      }
    }
  }

  /// Creates the cluster, calling `format` to fill each node's staging directory.
  /// - Parameter rootPassword: saved as a `RootPassword`.
  package func run(
    epoch: UInt64, rootPassword: String? = nil,
    _ format: (BasicNodeConfiguration, StagingDirectory) throws(CommandFailure) -> Void
  ) throws(CommandFailure) {
    try checkIsFree()
    var locks: [DirectoryLock] = []
    defer { withExtendedLifetime(locks) {} }
    do {
      for path in nodes.map(path) { locks.append(try Self.lock(path)) }
      // Check again under the locks, because another process may have created a cluster meanwhile.
      try checkIsFree()
      for path in nodes.map(path) { try Self.clear(path) }
      for node in nodes { try prepare(node, epoch, format) }
      try RootPassword(in: directory).stage(rootPassword)
    } catch {
      // Remove the partly staged data and its directories, so that a failed creation leaves nothing
      // behind.
      for path in nodes.map(path).prefix(locks.count) { try? Self.clear(path, withLock: true) }
      try? DirectoryRemoval.removeDirectory(directory)
      throw error
    }
    for path in nodes.map(path) { try Self.finish(path, in: directory) }
  }

  private func path(_ node: BasicNodeConfiguration) -> String { "\(directory)/n\(node.id)" }

  /// Throws if the directory contains data or unknown files.
  package func checkIsFree() throws(CommandFailure) {
    switch try Self.inspect(directory) {
    case .free: break
    case .occupied(let full, let empty): throw rejection(full: full, empty: empty)
    case .foreign(let names):
      throw CommandFailure(
        """
        \(directory) contains other files (\(names.joined(separator: ", "))): specify an empty \
        directory
        """
      )
    }
  }

  /// Classifies the current contents of `directory`.
  package static func inspect(_ directory: String) throws(CommandFailure) -> DirectoryContents {
    let paths = try LocalCluster.nodeDirectories(directory)
    var full: [String] = []
    var empty: [String] = []
    for path in paths {
      let isEmpty = try !LocalCluster.hasData(path)
      let name = FilePath(path).lastComponent?.string ?? path
      if isEmpty { empty.append(name) } else { full.append(name) }
    }
    guard full.isEmpty else { return .occupied(full: full, empty: empty) }
    let known = paths.compactMap { FilePath($0).lastComponent?.string }
    let foreign = try LocalCluster.names(in: directory).filter {
      !known.contains($0) && $0 != NodeDirectory.lostAndFound && !$0.hasPrefix(asidePrefix)
        && !RootPassword.isLeftover($0)
    }
    return foreign.isEmpty ? .free : .foreign(foreign.sorted())
  }

  private func rejection(full: [String], empty: [String]) -> CommandFailure {
    let missing =
      empty + nodes.map { "n\($0.id)" }.filter { !full.contains($0) && !empty.contains($0) }
    let holders = full.joined(separator: ", ")
    guard !missing.isEmpty else {
      return CommandFailure(
        "\(directory) already contains a cluster (\(holders)): start it with kvctl cluster "
          + "up --data \(directory); nothing was changed"
      )
    }
    return CommandFailure(
      "\(directory): found data for \(holders) but not for "
        + "\(missing.joined(separator: ", ")); creating a cluster here would lose acknowledged "
        + "writes; restore the missing directories from a copy, or move \(directory) away to "
        + "start over; nothing was changed"
    )
  }

  private static func lock(_ path: String) throws(CommandFailure) -> DirectoryLock {
    do {
      try PosixFileSystem(root: path).makeRoot()
      return try DirectoryLock(directory: path)
    } catch {
      throw CommandFailure("cannot lock \(path): \(error)")
    }
  }

  /// Removes staged data left by an earlier creation attempt. With `withLock`, also removes the
  /// lock file, the certificates and the directory itself.
  private static func clear(_ path: String, withLock: Bool = false) throws(CommandFailure) {
    try DirectoryRemoval.empty(path) { name in
      NodeDirectory.isStaging(name) || name == CopyMark.name
        || withLock && ["lock", CertificateDirectory.name].contains(name)
    }
    if withLock { try DirectoryRemoval.removeDirectory(path) }
  }

  private func prepare(
    _ node: BasicNodeConfiguration, _ epoch: UInt64,
    _ format: (BasicNodeConfiguration, StagingDirectory) throws(CommandFailure) -> Void
  ) throws(CommandFailure) {
    let change = RecoveryEpochMigration(PosixFileSystem(root: path(node)), epoch: epoch)
    let staging: StagingDirectory
    do throws(LogError) {
      staging = try change.prepare()
    } catch {
      throw CommandFailure("cannot create \(path(node)): \(error)")
    }
    try ca.map { ca throws(CommandFailure) in
      try CertificateDirectory(in: path(node)).provision(with: ca, for: node, since: 0)
    }
    if isCopy { try CopyMark.set(true, in: path(node)) }
    try format(node, staging)
    try Self.write(node.text, to: "\(path(node))/\(change.prepared)/\(BasicNodeConfiguration.name)")
  }

  private func makeGenesis() -> (ClusterID, [Member], Entry) {
    var random = SystemRandomNumberGenerator()
    let cluster = ClusterID(random.next(), epoch: 1)
    let members = nodes.map { node in
      Member(
        id: NodeID(node.id), incarnation: DiskIncarnation(random.next()),
        peerAddress: "\(node.advertised.peer)", clientAddress: "\(node.advertised.client)")
    }
    let genesis = Entry(
      position: LogPosition(term: .zero, index: LogIndex(1)),
      logTime: .now,
      payload: .genesis(cluster, Membership(voters: members)))
    return (cluster, members, genesis)
  }

  /// Creates or replaces a configuration file, atomically and durably.
  package static func write(_ text: String, to path: String) throws(CommandFailure) {
    do { try DurableFile.update(path, to: text) } catch { throw CommandFailure(error.description) }
  }
}
