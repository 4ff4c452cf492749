package import AdminSupport
internal import Certificates
package import ClusterBootstrap
package import KeyValueClient
package import KeyValueStore
internal import NodeConfig
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// Creates data directories from a snapshot.
package struct SnapshotRestorer {
  package let plan: RestorePlan
  /// The initial state of the restored nodes.
  package let state: Store
  private let descriptor: SnapshotDescriptor

  /// Reads the snapshot, and checks it.
  package init(_ source: SnapshotSource, _ plan: RestorePlan, _ id: RestoreID)
    throws(CommandFailure)
  {
    do throws(LogError) {
      self.init(try source.load(), plan, id)
    } catch {
      throw SnapshotSource.failure(error, source.path)
    }
  }

  private init(_ store: Store, _ plan: RestorePlan, _ id: RestoreID) {
    var state = store
    state.resume(at: id.second)
    state.markPinsRestored()
    (self.plan, self.state, descriptor) = (plan, state, plan.descriptor(of: state.stateHash))
  }

  /// Prepares to restore a single-node cluster from a backup directory or a snapshot file.
  package init(_ source: BackedUpState, peer: Endpoint, client: Endpoint) throws(CommandFailure) {
    let id = try RestoreID.validOrNew(nil)
    let members = try MemberList("1=\(peer)/\(client)")
    let plan = try RestorePlan(source.descriptor, members, id, as: .later(epoch: source.nextEpoch))
    self.init(source.store, plan, id)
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
    try run(ClusterCreation(directory: absolute, nodes: nodes, ca: security.ca))
  }

  func run(_ creation: ClusterCreation) throws(CommandFailure) {
    try creation.run(epoch: plan.descriptor.cluster.epoch) {
      (file, staging) throws(CommandFailure) in
      try format(staging, "\(creation.directory)/n\(file.id)", file.id)
    }
  }

  private func format(
    _ files: some FileSystem, _ directory: String, _ node: UInt64,
    beforeCommit: () throws(CommandFailure) -> Void = {}
  ) throws(CommandFailure) {
    guard let identity = plan.disk(of: node) else {
      preconditionFailure("SnapshotRestorer: node \(node) is not among the members")
    }
    var failure: CommandFailure?
    do throws(LogError) {
      try state.format(files, identity, descriptor) { () throws(LogError) in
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
