internal import RaftTypes

/// The snapshot files found at startup, classified as usable, corrupt, obsolete or incomplete.
struct SnapshotDirectory {
  /// At most two restorable snapshots, newest first. Only the first is fully verified.
  let usable: [SnapshotFile]
  /// Corrupt snapshots that are newer than any usable one, newest first.
  let damaged: [UnrestorableSnapshot]
  /// Paths of older snapshots that can be removed.
  let obsolete: [String]
  /// Paths of files left incomplete by a crash, and of outdated partial transfers.
  let unfinished: [String]

  /// The newest snapshot, if it is damaged.
  var lost: UnrestorableSnapshot? { damaged.first }
  /// The term of the newest snapshot, usable or not.
  var term: Term { (lost?.position ?? usable.first?.descriptor.position)?.term ?? .zero }

  /// - Parameter restore: loads a snapshot's state. Called again for an older snapshot if the newer
  ///   one is corrupt.
  init<Files: FileSystem>(
    _ files: Files, _ cluster: ClusterID, _ notes: inout [LogRecoveryDiagnostic],
    restoring restore: (inout SnapshotReader<Files>) throws(LogError) -> Void
  ) throws(LogError) {
    let names: [String]
    do {
      names = try files.list(OnDiskFormat.snapshotDirectory).sorted()
    } catch {
      throw LogError(error)
    }
    // Sort numerically by index and term; the lexical order of file names differs (pitfall 34).
    let found = names.compactMap(SnapshotFileFormat.FileName.init).sorted { a, b in
      (a.position.index, a.position.term, b.isQuarantined ? 1 : 0)
        > (b.position.index, b.position.term, a.isQuarantined ? 1 : 0)
    }
    var usable: [SnapshotFile] = []
    var damaged: [UnrestorableSnapshot] = []
    var obsolete: [String] = []
    for name in found {
      if usable.count < 2, !name.isQuarantined,
        let file = try Self.read(
          files, name.position, cluster, verifyFully: usable.isEmpty, &notes, restoring: restore)
      {
        usable.append(file)
      } else if usable.isEmpty {
        damaged.append(Self.lost(files, name, cluster))
      } else {
        obsolete.append(name.path)
      }
    }
    self.usable = usable
    self.damaged = damaged
    self.obsolete = obsolete
    let newestIndex = usable.first?.descriptor.position.index ?? .zero
    unfinished = names.filter { name in
      name.hasSuffix(".partial")
        || SnapshotFileFormat.receivingIndex(name: name).map { $0 <= newestIndex } ?? false
    }.map { OnDiskFormat.snapshotDirectory + "/" + $0 }
  }

  private static func read<Files: FileSystem>(
    _ files: Files, _ position: LogPosition, _ cluster: ClusterID, verifyFully: Bool,
    _ notes: inout [LogRecoveryDiagnostic],
    restoring restore: (inout SnapshotReader<Files>) throws(LogError) -> Void
  ) throws(LogError) -> SnapshotFile? {
    let path = SnapshotFileFormat.path(position)
    do throws(LogError) {
      var reader = try SnapshotReader(files, path: path)
      guard reader.descriptor.position == position else {
        throw LogError.damaged(
          CorruptionReport(
            path: path, offset: 0,
            finding:
              "the file contains a different snapshot, taken at \(reader.descriptor.position)"))
      }
      guard reader.descriptor.cluster == cluster else {
        throw LogError.foreign(
          path: path, found: "cluster \(reader.descriptor.cluster)",
          expected: "cluster \(cluster)")
      }
      if verifyFully, let lost = try reader.verifyAndRepair(restoring: restore) {
        notes.append(
          lost.isWritten
            ? .copyRewritten(path: path, copy: lost.copy) : .copyLost(path: path, copy: lost.copy))
        return SnapshotFile(
          descriptor: reader.descriptor, path: path, size: try reader.currentSize())
      }
      return SnapshotFile(descriptor: reader.descriptor, path: path, size: reader.size)
    } catch {
      guard case .damaged(let damage) = error else { throw error }
      notes.append(
        .snapshotDamaged(path: path, offset: damage.offset, finding: damage.finding))
      return nil
    }
  }

  // Describes a snapshot that cannot be restored. Its header is still read if possible, because the
  // header contains the cluster membership.
  private static func lost<Files: FileSystem>(
    _ files: Files, _ name: SnapshotFileFormat.FileName, _ cluster: ClusterID
  ) -> UnrestorableSnapshot {
    let descriptor = (try? SnapshotReader(files, path: name.path))?.descriptor
    let matches = descriptor?.position == name.position && descriptor?.cluster == cluster
    return UnrestorableSnapshot(
      position: name.position, descriptor: matches ? descriptor : nil,
      isRepairable: !name.isQuarantined)
  }
}
