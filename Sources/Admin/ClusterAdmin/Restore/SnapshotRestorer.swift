package import AdminSupport
internal import Certificates
package import ClusterBootstrap
package import Epochs
package import KeyValueClient
package import KeyValueStore
internal import NodeConfig
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// Creates data directories from a snapshot.
package struct SnapshotRestorer {
  private let epoch: NewEpoch

  /// The initial state of the restored nodes.
  package var state: Store { epoch.state }

  /// Whether the directories that `make` and `makeAll` create get a `CopyMark`.
  package var isCopy = false

  /// Reads the snapshot, and checks it.
  package init(_ source: SnapshotSource, _ plan: RestorePlan, _ id: RestoreID)
    throws(CommandFailure)
  {
    do throws(LogError) {
      epoch = NewEpoch(restoring: try source.load(), plan, id)
    } catch {
      throw SnapshotSource.failure(error, source.path)
    }
  }

  /// Prepares to restore a single-node cluster from a backup directory or a snapshot file.
  package init(_ source: BackedUpState, peer: Endpoint, client: Endpoint, asNewCluster: Bool)
    throws(CommandFailure)
  {
    let id = try RestoreID.validOrNew(nil)
    let members = try MemberList("1=\(peer)/\(client)")
    let number = NewEpoch.number(after: source.descriptor.cluster, at: .now)
    let plan = try RestorePlan(
      source.descriptor, members.endpoints, id, as: asNewCluster ? .new : .later(epoch: number))
    epoch = NewEpoch(restoring: source.store, plan, id)
  }

  /// Formats `directory` as the data directory of `node`. Throws without changes if it is not
  /// empty.
  package func make(
    _ directory: String, node: UInt64, of list: MemberList, _ security: RestoreSecurity
  ) throws(CommandFailure) {
    guard let file = list.files().first(where: { $0.id == node }) else {
      throw CommandFailure("--node \(node) is not listed in --members", status: .usage)
    }
    let files = PosixFileSystem(root: directory)
    let lock: DirectoryLock
    do {
      try files.makeRoot()
      lock = try DirectoryLock(directory: directory)
    } catch {
      throw CommandFailure("cannot lock \(directory): \(error); nothing was changed")
    }
    defer { withExtendedLifetime(lock) {} }
    try format(files, directory, node) { () throws(CommandFailure) in
      try CopyMark.set(isCopy, in: directory)
      guard let ca = security.ca else { return }
      try CertificateDirectory(in: directory).provision(with: ca, for: file, since: 0)
    }
  }

  /// Creates the data directory `n<ID>` and the configuration of every member. Either all are
  /// created or none.
  package func makeAll(
    in directory: String, _ list: MemberList, virtualAddress: Endpoint?, _ security: RestoreSecurity
  ) throws(CommandFailure) {
    let absolute = try Paths.absolute(directory)
    let nodes = list.files(virtualAddress: virtualAddress, users: security.users)
    try ClusterCreation.finishInterrupted(absolute)
    var creation = ClusterCreation(directory: absolute, nodes: nodes, ca: security.ca)
    creation.isCopy = isCopy
    try run(creation)
  }

  func run(_ creation: ClusterCreation) throws(CommandFailure) {
    try creation.run(epoch: epoch.descriptor.cluster.epoch) {
      (file, staging) throws(CommandFailure) in
      try format(staging, "\(creation.directory)/n\(file.id)", file.id)
    }
  }

  private func format(
    _ files: some FileSystem, _ directory: String, _ node: UInt64,
    beforeCommit: () throws(CommandFailure) -> Void = {}
  ) throws(CommandFailure) {
    var failure: CommandFailure?
    do throws(LogError) {
      try epoch.format(files, as: NodeID(node)) { () throws(LogError) in
        do throws(CommandFailure) { try beforeCommit() } catch { failure = error }
        // Any error abandons the format; `failure` is the one reported.
        if failure != nil { throw .alreadyFormatted(found: []) }
      }
    } catch {
      if let failure { throw failure }
      switch error {
      case .alreadyFormatted(let found):
        throw CommandFailure(
          "\(directory) is not empty (\(found.joined(separator: ", "))); restore into a new "
            + "or empty directory; nothing was changed")
      case .damaged, .poisoned, .diskFull, .unsupportedVersion, .foreign, .file:
        throw CommandFailure("cannot create \(directory): \(error); repeat the command")
      }
    }
  }
}

extension RestoreID {
  /// Parses `text`, or generates a new ID if it is nil, by this machine's clock.
  package static func validOrNew(_ text: String?) throws(CommandFailure) -> RestoreID {
    try validOrNew(
      text, at: UInt32(clamping: LogTime.now.milliseconds / 1000), nonce: .random(in: .min ... .max)
    )
  }
}
