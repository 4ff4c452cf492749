public import RaftTypes

/// One result of inspecting a data directory. Results are reported in file order.
public enum LogInspectionResult: Equatable, Sendable {
  /// The cluster, node and disk that the directory belongs to.
  case identity(DiskIdentity)
  /// The Raft hard state (term and vote), which is stored twice. `lostCopies` lists the unusable
  /// copies (0 or 1). If both are unusable, the state is nil, and the disk gets a new incarnation
  /// ID at the next start.
  case ballot(HardState?, lostCopies: [Int])
  /// A fully verified snapshot.
  case snapshot(SnapshotFile)
  /// A segment's header.
  case segment(SegmentDescription)
  /// An intact record and its entries.
  case record(RecordDescription, entries: [Entry])
  /// A record with a corrupt body. Its entries are unreadable unless a later record repairs them.
  case faulty(RecordDescription)
  /// The last segment ends in a torn write, which the next start truncates.
  case tornTail(path: String, offset: Int)
  /// Corruption, which may prevent the node from starting.
  case damage(CorruptionReport)

  /// Whether this result indicates corruption.
  public var isTrouble: Bool {
    switch self {
    case .identity, .snapshot, .segment, .tornTail: false
    case .ballot(_, let lost): !lost.isEmpty
    case .record(let record, _): record.lostIdentity != nil
    case .faulty, .damage: true
    }
  }
}

/// Metadata of one log segment file, as reported by `LogInspection`.
public struct SegmentDescription: Hashable, Sendable {
  /// The path of the segment file, relative to the data directory.
  public let path: String
  public let sequence: UInt64
  /// Length of the file in bytes.
  public let size: Int
  /// The position of the last entry before this segment.
  public let base: LogPosition
  /// Whether the log was reset at this segment, making all earlier segments obsolete.
  public let isReset: Bool
}

/// Metadata of one on-disk log record, which holds a batch of consecutive entries.
public struct RecordDescription: Hashable, Sendable {
  /// The path of the segment file that contains the record, relative to the data directory.
  public let path: String
  /// The offset of this record's header; `end` is the offset of the next record's.
  public let offset: Int
  public let end: Int
  /// Whether the record repairs corrupt entries instead of appending new ones.
  public let isFill: Bool
  public let first: LogPosition
  public let last: LogPosition
  /// The body size on disk, in bytes; `raw` is the uncompressed size.
  public let stored: Int
  public let raw: Int
  public let isCompressed: Bool
  public let checksum: UInt32
  /// The offset of the corrupt copy of the record header, or nil if both copies are intact.
  public let lostIdentity: Int?

  init(_ record: ScannedRecord, path: String) {
    let header = record.header
    self.path = path
    offset = header.offset
    end = header.end
    isFill = header.kind == .repair
    first = LogPosition(term: header.term, index: header.first)
    last = LogPosition(term: header.term, index: header.last)
    stored = header.stored
    raw = header.raw
    isCompressed = header.encoding == .lz4
    checksum = header.checksum
    lostIdentity =
      !record.headIsValid ? header.offset : !record.copyIsValid ? header.copyOffset : nil
  }
}
