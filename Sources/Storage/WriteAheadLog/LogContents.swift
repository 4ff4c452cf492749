package import RaftTypes

/// All readable contents of a data directory, for disaster recovery. Unlike `WriteAheadLog.open`,
/// this reports corruption instead of failing on it.
package struct LogContents: Equatable, Sendable {
  package let identity: DiskIdentity
  /// The Raft hard state (term and vote), or nil if both copies are lost.
  package private(set) var ballot: HardState?
  /// The fully verified snapshots, newest first.
  package private(set) var snapshots: [SnapshotFile] = []
  /// The log position immediately before the first entry in `slots`.
  package var base: LogPosition { replay.base }
  /// The log entries up to the first unreadable record. If only a record's body is corrupt, its
  /// entries appear as `.faulty` placeholders that keep their term and index.
  package var slots: [LogSlot] { replay.slots }
  /// The corruption found, in file order.
  package private(set) var damages: [CorruptionReport] = []
  /// Whether reading stopped at unreadable data, so that `slots` may be only a prefix of the log.
  package private(set) var isLogCut = false
  /// Where the log ended when it was last idle or stopped. No entry up to there is a torn write.
  package private(set) var syncedEnd = LogPosition.origin
  /// Whether at least one segment header was read.
  private var hasLog = false
  private var replay = LogReplay(base: .origin)

  /// Reads a whole directory, changing nothing. Throws like `LogInspection.run`, and also if a
  /// later release wrote something that this one cannot interpret.
  package init(_ files: some FileSystem) throws(LogError) {
    var findings: [LogInspectionResult] = []
    try LogInspection(files).run { findings.append($0) }
    guard case .identity(let identity)? = findings.first else {
      preconditionFailure("LogContents: an inspection begins with the identity")
    }
    self.init(identity, findings.dropFirst())
    if let report = damages.first(where: \.isNewerFormat) { throw .damaged(report) }
    syncedEnd = SyncedEndFile.read(files) ?? .origin
  }

  /// Reads only the directory's identity. Throws like `LogInspection.run`.
  package static func identity(_ files: some FileSystem) throws(LogError) -> DiskIdentity {
    var notes: [LogRecoveryDiagnostic] = []
    guard let identity = try IdentityFile.read(files, repairing: false, &notes) else {
      throw .file(.notFound(path: OnDiskFormat.identityFile))
    }
    return identity
  }

  /// Creates the contents from given values, without reading a disk.
  package init(
    identity: DiskIdentity, ballot: HardState?, snapshots: [SnapshotFile],
    base: LogPosition, slots: [LogSlot], damages: [CorruptionReport] = [], isLogCut: Bool = false
  ) {
    self.identity = identity
    self.ballot = ballot
    self.snapshots = snapshots
    self.damages = damages
    self.isLogCut = isLogCut
    replay = LogReplay(base: base, slots: slots)
    hasLog = true
  }

  /// - Parameter findings: the results of one `LogInspection` run, without the first result, which
  ///   is passed as `identity`.
  init(_ identity: DiskIdentity, _ findings: some Sequence<LogInspectionResult>) {
    self.identity = identity
    for finding in findings { apply(finding) }
    if !hasLog { isLogCut = true }
    snapshots.sort { $0.descriptor.position.index > $1.descriptor.position.index }
  }

  /// The last log position, or the newest snapshot's position if the snapshot supersedes the log
  /// (Raft §7).
  package var last: LogPosition {
    guard let newest = snapshots.first?.descriptor.position else { return replay.last }
    return newest.index > replay.last.index || !holds(newest) && newest.index > base.index
      ? newest : replay.last
  }

  /// The log entry (intact or corrupt) at `index`, or nil if `index` is outside the log.
  package func slot(at index: LogIndex) -> LogSlot? { replay.slot(at: index) }

  /// Whether the log contains `position` or starts immediately after it.
  package func holds(_ position: LogPosition) -> Bool {
    base == position || slot(at: position.index)?.position == position
  }

  private mutating func apply(_ finding: LogInspectionResult) {
    switch finding {
    case .identity, .tornTail: break
    case .ballot(let found, _): ballot = found
    case .snapshot(let file): snapshots.append(file)
    case .segment(let segment): begin(segment)
    case .record(let record, let entries): add(record, entries)
    case .faulty(let record): add(record, nil)
    case .damage(let corruption):
      damages.append(corruption)
      if corruption.path.hasPrefix(OnDiskFormat.logDirectory) { isLogCut = true }
    }
  }

  private mutating func begin(_ segment: SegmentDescription) {
    if segment.isReset || !hasLog {
      // Ignore corruption in segments that a log reset made obsolete.
      replay = LogReplay(base: segment.base)
      isLogCut = false
      hasLog = true
    } else if segment.base != replay.last, !isLogCut {
      isLogCut = true
      damages.append(
        CorruptionReport(
          path: segment.path, offset: 0,
          finding:
            """
            the segment starts after entry \(segment.base), but the preceding log ends at \
            \(replay.last)
            """
        ))
    }
  }

  private mutating func add(_ record: RecordDescription, _ entries: [Entry]?) {
    guard !isLogCut else { return }
    isLogCut = !replay.apply(
      isRepair: record.isFill, first: record.first, last: record.last.index, entries)
  }
}
