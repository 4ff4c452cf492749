package import AdminSupport
internal import Backups
internal import ClusterBootstrap
internal import FoundationEssentials
package import KeyValueClient
package import KeyValueStore
internal import NodeConfig
internal import PosixStorage
package import RaftTypes
internal import WriteAheadLog

/// Writes data directories whose state is a snapshot.
package struct Restoration {
  package let plan: RestorePlan
  /// What the nodes begin with.
  package let state: Store
  private let descriptor: SnapshotDescriptor

  /// Reads the snapshot, and checks it.
  package init(_ source: SnapshotSource, _ plan: RestorePlan, _ id: RestoreID)
    throws(CommandFailure)
  {
    do throws(LogFault) {
      self.init(try source.load(), plan, id)
    } catch {
      throw SnapshotSource.failure(error, source.path)
    }
  }

  private init(_ store: Store, _ plan: RestorePlan, _ id: RestoreID) {
    var state = store
    state.resume(at: id.second)
    (self.plan, self.state, descriptor) = (plan, state, plan.descriptor(of: state.stateHash))
  }

  /// A cluster of one node, from a backup directory or a snapshot file.
  ///
  /// Its epoch is the time in milliseconds. A backup does not know which epochs came after it, and
  /// two independent restores must not take each other's nodes for their own.
  package init(
    from path: String, at time: LogTime?, peer: Endpoint, client: Endpoint,
    monitor: any ProgressMonitor
  ) async throws {
    let (store, snapshot): (Store, SnapshotDescriptor)
    if FileKind.of(path) == .directory {
      let state = try await BackupDirectory(path, at: time, monitor: monitor)
        .state(overwritesKeys: false)
      (store, snapshot) = (state.store, state.descriptor)
    } else {
      let source = try SnapshotSource(path, monitor: monitor)
      guard time == nil else {
        throw CommandFailure("--at needs a backup directory, not a snapshot", status: .usage)
      }
      do throws(LogFault) { (store, snapshot) = (try source.load(), source.descriptor) } catch {
        throw SnapshotSource.failure(error, path)
      }
    }
    let id = try RestoreID.validOrNew(nil)
    let epoch = max(snapshot.cluster.epoch + 1, UInt64(Date().timeIntervalSince1970 * 1000))
    let members = try MemberList("1=\(peer)/\(client)")
    self.init(store, try RestorePlan(snapshot, members, id, as: .later(epoch: epoch)), id)
  }

  /// Makes `directory` the one of `node`. Throws, having changed nothing, when it holds anything.
  package func make(_ directory: String, node: UInt64) throws(CommandFailure) {
    guard plan.disk(of: node) != nil else {
      throw CommandFailure("--node \(node) is not among --members", status: .usage)
    }
    let files = PosixFileSystem(root: directory)
    let lock: DirectoryLock
    do {
      try files.makeRoot()
      lock = try DirectoryLock(directory: directory)
    } catch {
      throw CommandFailure("cannot take \(directory): \(error); nothing was changed")
    }
    defer { withExtendedLifetime(lock) {} }
    try format(files, directory, node)
  }

  /// Makes DIR/n<id> for every member, and their configurations, all or none.
  package func makeAll(
    in directory: String, _ list: MemberList, virtualAddress: Endpoint?
  ) throws(CommandFailure) {
    let absolute = try Paths.absolute(directory)
    let nodes = list.members.map { member in
      NodeFile(
        id: member.id, client: member.client.hostPort, peer: member.peer.hostPort,
        virtualAddress: virtualAddress?.hostPort)
    }
    try ClusterCreation.finishInterrupted(absolute)
    try run(ClusterCreation(directory: absolute, nodes: nodes))
  }

  func run(_ creation: ClusterCreation) throws(CommandFailure) {
    try creation.run(epoch: plan.descriptor.cluster.epoch) { (file, place) throws(CommandFailure) in
      try format(place, "\(creation.directory)/n\(file.id)", file.id)
    }
  }

  private func format(
    _ files: some FileSystem, _ directory: String, _ node: UInt64
  ) throws(CommandFailure) {
    guard let identity = plan.disk(of: node) else {
      preconditionFailure("Restoration: node \(node) is not among the members")
    }
    do throws(LogFault) {
      try WriteAheadLog.format(files, identity, from: descriptor) { writer throws(LogFault) in
        for chunk in SnapshotEncoder(state.view()) { try writer.append(chunk[...]) }
      }
    } catch {
      switch error {
      case .alreadyFormatted(let found):
        throw CommandFailure(
          "\(directory) is not empty (\(found.joined(separator: ", "))): a snapshot is restored "
            + "into a new directory; nothing was changed")
      case .damaged, .poisoned, .diskFull, .unsupportedVersion, .foreign, .file:
        throw CommandFailure("cannot make \(directory): \(error); repeat the command")
      }
    }
  }
}
