internal import BinaryCodec
internal import RaftTypes

/// Reads a data directory and changes nothing: for `kvctl wal dump` and `kvctl wal verify`.
///
/// Continues after damage where it can. While the node runs, it may report a write in progress as a
/// torn tail.
public struct LogInspection<Files: FileSystem> {
  private let files: Files

  public init(_ files: Files) { self.files = files }

  /// Calls `visit` for each result. Throws only if inspection is impossible: the identity is
  /// unreadable or the file system fails. An unformatted directory throws `.file(.notFound)` for
  /// the identity file.
  public func run(_ visit: (LogInspectionResult) -> Void) throws(LogError) {
    var notes: [LogRecoveryDiagnostic] = []
    guard let identity = try IdentityFile.read(files, repairing: false, &notes) else {
      throw .file(.notFound(path: OnDiskFormat.identityFile))
    }
    visit(.identity(identity))
    reportingErrors(visit) { () throws(LogError) in
      let (hardState, lost) = try HardStateFile.inspect(files, identity)
      visit(.ballot(hardState, lostCopies: lost))
    }
    let syncedEnd = SyncedEndFile.read(files)
    let snapshots = try names(OnDiskFormat.snapshotDirectory).compactMap(SnapshotFormat.position)
    for position in snapshots.sorted(by: { $0.index < $1.index }) {
      reportingErrors(visit) { () throws(LogError) in try inspectSnapshot(position, visit) }
    }
    var end = LogPosition.origin
    try inspectSegments(identity) { result in
      switch result {
      case .segment(let segment): end = segment.base
      case .record(let record, _), .faulty(let record): if !record.isFill { end = record.last }
      case .identity, .ballot, .snapshot, .tornTail, .damage: break
      }
      visit(result)
    }
    guard let syncedEnd, (snapshots + [end]).allSatisfy({ $0 < syncedEnd }) else { return }
    visit(
      .damage(
        CorruptionReport(
          path: OnDiskFormat.syncedEndFile, offset: 0,
          finding: "the log ends at \(end), but it ended at \(syncedEnd) at a clean stop",
          remedy: "a leader resends the entries; if none is elected, see kvctl recover plan")))
  }

  private func names(_ directory: String) throws(LogError) -> [String] {
    do { return try files.list(directory) } catch { throw LogError(error) }
  }

  private func inspectSnapshot(
    _ position: LogPosition, _ visit: (LogInspectionResult) -> Void
  ) throws(LogError) {
    let reader = try SnapshotReader(files, path: SnapshotFormat.path(position))
    let lost = try reader.findCorruptHeaderCopy()
    visit(
      .snapshot(
        SnapshotFile(descriptor: reader.descriptor, path: reader.path, size: reader.size)))
    if let lost {
      visit(
        .damage(
          CorruptionReport(
            path: reader.path, offset: lost,
            finding: "one of the two header copies is corrupt",
            remedy: "the next start rewrites it")))
    }
  }

  private func inspectSegments(
    _ identity: DiskIdentity, _ visit: (LogInspectionResult) -> Void
  ) throws(LogError) {
    let sequences = try names(OnDiskFormat.logDirectory)
      .compactMap(OnDiskFormat.segmentSequence).sorted()
    for sequence in sequences {
      reportingErrors(visit) { () throws(LogError) in
        let header = try SegmentReader.header(files, sequence, identity)
        var scanner = try SegmentScanner(files, header)
        visit(
          .segment(
            SegmentDescription(
              path: scanner.path, sequence: sequence, size: header.size, base: header.base,
              isReset: header.isReset)))
        try inspectRecords(&scanner, isLast: sequence == sequences.last, visit)
      }
    }
  }

  private func inspectRecords(
    _ scanner: inout SegmentScanner<Files>, isLast: Bool, _ visit: (LogInspectionResult) -> Void
  ) throws(LogError) {
    while let record = try scanner.next() {
      let description = RecordDescription(record, path: scanner.path)
      guard let body = record.body else {
        visit(.faulty(description))
        continue
      }
      do {
        let entries = try RecordBody.decode(body, as: record.header)
        visit(.record(description, entries: entries))
      } catch {
        throw .damaged(
          CorruptionReport(path: scanner.path, offset: description.offset, finding: "\(error)"))
      }
    }
    let tail = try scanner.tail()
    if case .corrupt(let proof) = tail {
      throw .damaged(
        CorruptionReport(
          path: scanner.path, offset: scanner.position,
          finding:
            "unreadable record; the data at byte \(proof) shows that the record was synced to disk")
      )
    }
    if isLast, tail == .torn {
      visit(.tornTail(path: scanner.path, offset: scanner.position))
    }
  }

  private func reportingErrors(
    _ visit: (LogInspectionResult) -> Void, _ body: () throws(LogError) -> Void
  ) {
    do {
      try body()
    } catch {
      switch error {
      case .damaged(let damage): visit(.damage(damage))
      case .poisoned, .diskFull, .unsupportedVersion, .foreign, .alreadyFormatted, .file:
        visit(.damage(CorruptionReport(path: "", offset: 0, finding: "\(error)")))
      }
    }
  }
}
