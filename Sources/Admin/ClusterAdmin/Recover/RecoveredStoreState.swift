package import AdminSupport
internal import ClusterBootstrap
package import KeyValueStore
internal import PosixStorage
internal import Replica
internal import WriteAheadLog

/// The store obtained by loading a recovery plan's snapshot and applying all later log entries.
package struct RecoveredStoreState {
  package let store: Store

  package init(_ plan: RecoveryPlan) throws(CommandFailure) {
    var store =
      try plan.start.map { start throws(CommandFailure) in
        try Self.load(start.file, in: plan.copies[start.copy].directory)
      } ?? Store()
    for entry in plan.entries { _ = store.apply(entry) }
    self.store = store
  }

  private static func load(
    _ file: SnapshotFile, in directory: String
  ) throws(CommandFailure) -> Store {
    do {
      return try SnapshotLoader.load(
        file.path, on: PosixFileSystem(root: directory, access: .readOnly))
    } catch {
      throw CommandFailure("\(directory)/\(file.path) cannot be loaded: \(error.message)")
    }
  }
}
