package import AdminSupport
internal import Determinism
package import Epochs
internal import Glibc
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

// Binds the recovery to this machine's file system, clock and randomness.
extension RecoveryExecutor {
  package init(
    _ plan: RecoveryPlan, _ state: RecoveredStoreState, keeping kept: [UInt64]?
  ) throws(CommandFailure) {
    var random = SeededRandom(seed: .random(in: .min ... .max))
    try self.init(plan, state, keeping: kept, at: UInt32(clamping: time(nil)), &random)
  }

  package func run() throws(CommandFailure) {
    try run { PosixFileSystem(root: $0) }
    for copy in survivors { Self.removeStaging(in: copy.directory, epoch.descriptor.cluster.epoch) }
  }

  package static func finish(_ directory: String) throws(CommandFailure) {
    guard let epoch = try finish(directory, on: PosixFileSystem(root: directory)) else { return }
    removeStaging(in: directory, epoch)
  }

  // The staging directory is empty by now, and a failure to remove it is harmless.
  private static func removeStaging(in directory: String, _ epoch: UInt64) {
    let change = RecoveryEpochMigration(PosixFileSystem(root: directory), epoch: epoch)
    rmdir("\(directory)/\(change.prepared)")
  }
}

extension RecoveredStoreState {
  package init(_ plan: RecoveryPlan) throws(CommandFailure) {
    try self.init(plan) { PosixFileSystem(root: $0, access: .readOnly) }
  }
}

extension RecoveryResumePlanner.DataDirectoryState {
  package init(reading directory: String) throws(CommandFailure) {
    try self.init(reading: directory, on: PosixFileSystem(root: directory))
  }
}
