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
    let snapshots = try names(OnDiskFormat.snapshotDirectory).compactMap(
      SnapshotFileFormat.position)
    for position in snapshots.sorted(by: { $0.index < $1.index }) {
      reportingErrors(visit) { () throws(LogError) in try inspectSnapshot(position, visit) }
    }
    var end = LogPosition.origin
    var unknownLevel: (index: LogIndex, report: CorruptionReport)?
    try inspectSegments(identity) { result in
      visit(result)
      switch result {
      case .segment(let segment): end = segment.base
      case .record(let record, _), .faulty(let record):
        if !record.isFill { end = record.last }
        // An entry that a later leader has overwritten never took effect.
        if !record.isFill, record.first.index <= unknownLevel?.index ?? .zero { unknownLevel = nil }
        guard unknownLevel == nil, case .record(_, let entries) = result else { return }
        for entry in entries where unknownLevel == nil {
          unknownLevel = NewerFormatError(entry).map {
            (entry.index, $0.report(path: record.path, offset: record.offset))
          }
        }
      case .identity, .ballot, .snapshot, .tornTail, .damage: break
      }
    }
    if let unknownLevel { visit(.damage(unknownLevel.report)) }
    guard let syncedEnd, (snapshots + [end]).allSatisfy({ $0 < syncedEnd }) else { return }
    visit(
      .damage(
        CorruptionReport(
          path: OnDiskFormat.syncedEndFile, offset: 0,
          finding: "the log ends at \(end), but it was synced up to \(syncedEnd)",
          remedy: "a leader resends the entries; if none is elected, see kvctl recover plan")))
  }

  private func names(_ directory: String) throws(LogError) -> [String] {
    do { return try files.list(directory) } catch { throw LogError(error) }
  }

  private func inspectSnapshot(
    _ position: LogPosition, _ visit: (LogInspectionResult) -> Void
  ) throws(LogError) {
    let reader = try SnapshotReader(files, path: SnapshotFileFormat.path(position))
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
    var next = try step(&scanner)
    while case .record(let record) = next {
      try inspect(record, in: scanner.path, visit)
      next = try step(&scanner)
    }
    if case .end(.corrupt(let proof)) = next {
      throw .damaged(
        CorruptionReport(
          path: scanner.path, offset: scanner.position,
          finding:
            "unreadable record; the data at byte \(proof) shows that the record was synced to disk")
      )
    }
    if isLast, next == .end(.torn) {
      visit(.tornTail(path: scanner.path, offset: scanner.position))
    }
  }

  private enum Step: Equatable {
    case record(ScannedRecord)
    case end(SegmentScanner<Files>.Tail)
  }

  /// Reads the next record, and rereads apparent corruption until the same result occurs twice. A
  /// running node may write to the segment between two reads of one scan.
  private func step(_ scanner: inout SegmentScanner<Files>) throws(LogError) -> Step {
    let start = (scanner.position, scanner.chain)
    var findings: [Step] = []
    while true {
      let step: Step =
        if let record = try scanner.next() { .record(record) } else { .end(try scanner.tail()) }
      switch step {
      case .record(let record) where record.body != nil && record.headIsValid && record.copyIsValid:
        return step
      case .end(.empty): return step
      case .record, .end: break
      }
      if findings.last == step || findings.count == Limits.inspectionRereads { return step }
      findings.append(step)
      scanner = try SegmentScanner(files, scanner.header, from: start)
    }
  }

  private func inspect(
    _ record: ScannedRecord, in path: String, _ visit: (LogInspectionResult) -> Void
  ) throws(LogError) {
    let description = RecordDescription(record, path: path)
    guard let body = record.body else { return visit(.faulty(description)) }
    do {
      visit(.record(description, entries: try RecordBody.decode(body, as: record.header)))
    } catch {
      throw .damaged(NewerFormatError(error).report(path: path, offset: description.offset))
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
      case .unsupportedVersion(let path, let found, _):
        visit(.damage(NewerFormatError(feature: "format version \(found)").report(path: path)))
      case .poisoned, .diskFull, .foreign, .alreadyFormatted, .file:
        visit(.damage(CorruptionReport(path: "", offset: 0, finding: "\(error)")))
      }
    }
  }
}
