package import CommandFailures
package import KeyValueStore
internal import Replica
package import WriteAheadLog

/// The store obtained by loading a recovery plan's snapshot and applying all later log entries.
package struct RecoveredStoreState {
  package let store: Store

  /// - Parameter files: Opens one of the plan's directories.
  package init(_ plan: RecoveryPlan, on files: (String) -> some FileSystem) throws(CommandFailure) {
    var store = Store()
    if let start = plan.start {
      let directory = plan.copies[start.copy].directory
      do {
        store = try SnapshotLoader.load(start.file.path, on: files(directory))
      } catch {
        throw CommandFailure("\(directory)/\(start.file.path) cannot be loaded: \(error.message)")
      }
    }
    for entry in plan.entries { _ = store.apply(entry) }
    self.store = store
  }
}
