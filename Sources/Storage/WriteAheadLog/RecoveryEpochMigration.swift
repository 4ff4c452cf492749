package import RaftTypes

/// Replaces a node's data with the data of another recovery epoch (the cluster's generation after a
/// disaster recovery). The new data is staged in `epoch-<E>.new`, and the old data is then moved to
/// `before-epoch-<E>`. Nothing is deleted.
///
/// Crash safety: until `complete` is called, the old data is untouched and preparation can be
/// repeated. `complete` archives the old identity file first and installs the new one last. After a
/// crash between those two renames, the node cannot start until `complete` is called again and
/// finishes the swap.
package struct RecoveryEpochMigration<Files: FileSystem> {
  /// How far the replacement of the data directory's contents has progressed.
  package enum Stage: Hashable, Sendable {
    /// The new data is missing or incomplete.
    case none
    /// The new data is fully staged, and the old data is still active.
    case prepared
    /// The swap has started and must be finished by calling `complete`.
    case interrupted
  }

  // The files and directories to swap. Old data is archived in this order and new data is installed
  // in reverse order, so the identity file is removed first and installed last.
  private static var names: [String] {
    [
      OnDiskFormat.identityFile, OnDiskFormat.hardStateFile, OnDiskFormat.snapshotDirectory,
      OnDiskFormat.logDirectory,
    ]
  }

  private let files: Files
  package let epoch: UInt64

  package init(_ files: Files, epoch: UInt64) {
    self.files = files
    self.epoch = epoch
  }

  /// Finds a data replacement that was staged on disk but not completed. If there are several,
  /// returns the one for the highest recovery epoch. Returns nil if there is none.
  package static func found(on files: Files) throws(LogError) -> RecoveryEpochMigration? {
    let epochs = try mappingErrors { () throws(FileSystemError) in try files.list("") }.compactMap {
      name in
      name.hasPrefix("epoch-") && name.hasSuffix(".new")
        ? OnDiskFormat.canonicalNumber(name.dropFirst(6).dropLast(4)) : nil
    }
    for epoch in epochs.sorted(by: >) {
      let change = RecoveryEpochMigration(files, epoch: epoch)
      if try change.stage() != .none { return change }
    }
    return nil
  }

  /// The staging directory for the new data.
  package var prepared: String { "epoch-\(epoch).new" }
  /// The directory that the old data is moved to.
  package var aside: String { "before-epoch-\(epoch)" }

  /// Determines the progress of the change from the files on disk.
  package func stage() throws(LogError) -> Stage {
    try Self.mappingErrors { () throws(FileSystemError) in
      guard try names(in: prepared).contains(OnDiskFormat.identityFile) else { return .none }
      return try names(in: "").contains(OnDiskFormat.identityFile) ? .prepared : .interrupted
    }
  }

  /// Returns a staging directory that is ready to be formatted. Any data staged by an earlier
  /// attempt becomes invalid. Throws `.alreadyFormatted` if the archive directory
  /// `before-epoch-<E>` already holds data, because archived data is never overwritten.
  package func prepare() throws(LogError) -> Subdirectory<Files> {
    let archived = try Self.mappingErrors { () throws(FileSystemError) in try names(in: aside) }
    guard archived.isEmpty else { throw .alreadyFormatted(found: [aside]) }
    return try Self.mappingErrors { () throws(FileSystemError) in
      let staging = try Subdirectory(files, prepared)
      if try staging.list("").contains(OnDiskFormat.identityFile) {
        // Rename the identity file so that the staging directory looks as if formatting was
        // interrupted. `WriteAheadLog.format` then clears the directory instead of rejecting it.
        try staging.rename(OnDiskFormat.identityFile, to: OnDiskFormat.identityPartial)
        try staging.syncDirectory("")
      }
      return staging
    }
  }

  /// The identity of the staged data.
  /// - Precondition: the new data is fully staged.
  package func identity() throws(LogError) -> DiskIdentity {
    var notes: [LogRecoveryDiagnostic] = []
    let staging = try Self.mappingErrors { () throws(FileSystemError) in
      try Subdirectory(files, prepared)
    }
    guard let identity = try IdentityFile.read(staging, repairing: false, &notes) else {
      preconditionFailure("RecoveryEpochMigration: \(prepared) is not whole")
    }
    return identity
  }

  /// The descriptor of the staged snapshot, which defines the new cluster and its membership.
  /// - Precondition: the new data is fully staged.
  package func snapshot() throws(LogError) -> SnapshotDescriptor {
    // An interrupted `complete` may already have moved the snapshots from the staging directory to
    // the data directory.
    let directory = OnDiskFormat.snapshotDirectory
    let (pathPrefix, found) = try Self.mappingErrors {
      () throws(FileSystemError) -> (String, [String]) in
      let isInstalled = try !names(in: prepared).contains(directory)
      let pathPrefix = isInstalled ? "" : "\(prepared)/"
      return (pathPrefix, try names(in: pathPrefix + directory))
    }
    guard let position = found.compactMap(SnapshotFileFormat.position).first else {
      throw .damaged(
        CorruptionReport(
          path: prepared, offset: 0, finding: "the new data has no snapshot",
          remedy:
            "move the identity file and the other files in \(aside) back into the data "
            + "directory, then run the recovery again"
        ))
    }
    return try SnapshotReader(files, path: pathPrefix + SnapshotFileFormat.path(position))
      .descriptor
  }

  /// Durably archives the old data and installs the new data. Safe to retry after an interruption.
  /// - Precondition: the new data is fully staged.
  package func complete() throws(LogError) {
    let stage = try stage()
    precondition(stage != .none, "RecoveryEpochMigration: \(prepared) is not whole")
    try Self.mappingErrors { () throws(FileSystemError) in
      try archiveOldData()
      try installNewData()
    }
  }

  // Moves the old data to the archive directory. Only files whose replacement is still staged are
  // moved, so that a retry does not archive new data that is already installed.
  private func archiveOldData() throws(FileSystemError) {
    try files.removeIfExists(OnDiskFormat.identityPartial)
    try files.createDirectory(aside)
    try files.syncDirectory("")
    for name in Self.names {
      guard try names(in: prepared).contains(name), try names(in: "").contains(name) else {
        continue
      }
      try files.rename(name, to: aside + "/" + name)
      // Persist the removal of the identity file first, so that no node can start on partial data.
      if name == OnDiskFormat.identityFile { try sync(aside) }
    }
    try sync(aside)
  }

  private func installNewData() throws(FileSystemError) {
    for name in Self.names.reversed() {
      guard try names(in: prepared).contains(name) else { continue }
      if name == OnDiskFormat.identityFile { try sync(prepared) }
      try files.rename(prepared + "/" + name, to: name)
    }
    try sync(prepared)
  }

  // Syncs the source and destination directories of the renames.
  private func sync(_ directory: String) throws(FileSystemError) {
    try files.syncDirectory(directory)
    try files.syncDirectory("")
  }

  private func names(in directory: String) throws(FileSystemError) -> [String] {
    do {
      return try files.list(directory)
    } catch {
      guard case .notFound = error else { throw error }
      return []
    }
  }

  private static func mappingErrors<Result>(
    _ body: () throws(FileSystemError) -> Result
  ) throws(LogError) -> Result {
    do { return try body() } catch { throw LogError(error) }
  }
}
