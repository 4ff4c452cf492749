internal import RaftTypes
internal import SimulatedStorage
internal import WriteAheadLog

/// The entries and snapshots that can be recovered from a disk, found by a read-only log
/// inspection.
struct RecoverableDiskContents {
  /// A log record and the disk sectors that it occupies. The record's identifying header is stored
  /// twice, in the first and last sector.
  struct LogRecordLocation {
    let path: String
    let sectors: ClosedRange<Int>
    let positions: [LogPosition]
    /// Whether both copies of the record's header are readable, so that the simulator may corrupt
    /// one.
    let hasBothIdentities: Bool
    let isIntact: Bool
    /// Whether the record contains a configuration entry.
    let containsMembership: Bool

    var head: Int { sectors.lowerBound }
    var copy: Int { sectors.upperBound }
  }

  private(set) var records: [LogRecordLocation] = []
  /// Intact snapshots, oldest first.
  private(set) var snapshots: [LogPosition] = []
  private var terms: [LogIndex: Term] = [:]
  private var faulty: Set<LogIndex> = []
  private var end = LogIndex.zero

  init(_ disk: SimulatedDisk) {
    disk.whileUp {
      // Ignore errors. Inspection fails if the disk has no identity file, and such a disk is
      // treated as empty.
      try? LogInspection(disk).run { note($0) }
    }
  }

  /// Whether the entry at this position is intact or covered by a snapshot.
  func canRecover(_ position: LogPosition) -> Bool {
    covers(position.index)
      || (position.index <= end && terms[position.index] == position.term
        && !faulty.contains(position.index))
  }

  /// Whether the log itself holds, or once held, an entry at this position.
  func hasInLog(_ position: LogPosition) -> Bool {
    position.index <= end && terms[position.index] == position.term
  }

  /// Whether a snapshot includes `index`.
  func covers(_ index: LogIndex) -> Bool { snapshots.contains { $0.index >= index } }

  /// Whether the cluster membership can be recovered from this disk.
  var hasMembership: Bool {
    !snapshots.isEmpty || records.contains { $0.containsMembership && $0.isIntact }
  }

  /// Whether the log has an entry at `index` whose payload is lost.
  func isCorrupt(_ index: LogIndex) -> Bool { index <= end && faulty.contains(index) }

  /// The positions of all intact entries, in order.
  var intactPositions: [LogPosition] {
    var index = LogIndex(1)
    var found: [LogPosition] = []
    while index <= end {
      if let term = terms[index], !faulty.contains(index) {
        found.append(LogPosition(term: term, index: index))
      }
      index = index.next
    }
    return found
  }

  private mutating func note(_ finding: LogInspectionResult) {
    switch finding {
    case .snapshot(let snapshot): snapshots.append(snapshot.descriptor.position)
    case .segment(let segment):
      guard segment.isReset else { return }
      terms = [:]
      faulty = []
      end = segment.base.index
    case .record(let record, let entries):
      let hasConfiguration = entries.contains { entry in
        switch entry.payload {
        case .genesis, .membership: true
        case .command, .termStart, .address, .snapshotMark, .level: false
        }
      }
      add(record, entries.map(\.position), isIntact: true, containsMembership: hasConfiguration)
    case .faulty(let record):
      add(record, Self.positions(record), isIntact: false, containsMembership: false)
    case .identity, .ballot, .tornTail, .damage: break
    }
  }

  private mutating func add(
    _ record: RecordDescription, _ positions: [LogPosition], isIntact: Bool,
    containsMembership: Bool
  ) {
    let sectors = record.offset / SimulatedInode.sector...(record.end - 1) / SimulatedInode.sector
    records.append(
      LogRecordLocation(
        path: record.path, sectors: sectors, positions: positions,
        hasBothIdentities: record.lostIdentity == nil, isIntact: isIntact,
        containsMembership: containsMembership))
    for position in positions {
      if record.isFill, !isIntact || terms[position.index] != position.term { continue }
      terms[position.index] = position.term
      if isIntact { faulty.remove(position.index) } else { faulty.insert(position.index) }
    }
    if !record.isFill { end = record.last.index }
  }

  private static func positions(_ record: RecordDescription) -> [LogPosition] {
    (record.first.index.number...record.last.index.number).map {
      LogPosition(term: record.last.term, index: LogIndex($0))
    }
  }
}
