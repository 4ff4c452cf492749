internal import BinaryCodec

/// The file names and offsets of a data directory, format version 2.
/// docs/internals/ON-DISK-FORMAT.md documents every field.
///
///     identity       cluster, node, disk incarnation; two copies in two sectors
///     ballot         hard state (term and vote); two copies in two sectors
///     reserve        random bytes, released on a full disk so that compaction can run
///     addresses      address overrides for members that moved without a leader; rare
///     shutdown       the commit index at a clean shutdown; removed by the next start
///     lock           the process that uses this directory
///     wal/<n>.log    segment n: header, then records
///     wal/spare-<n>  a future segment: a recycled or zero-filled file
///     snapshots/snapshot-<index>-<term>
///
/// A segment, in sectors of 4096 bytes:
///
///     | header ... | header copy, head 1, body 1 ... | ... body 1 | copy 1, head 2, body 2 |
///     ^ sector 0   ^ sector 1                                     ^ next sector boundary
///
/// A record's 64-byte header is stored before its body (the head) and again at the first sector
/// boundary after it (the copy). Both are written together and made durable by one sync.
///
/// **Crash model.** Each sector written since the last sync may be old, new, or new up to some
/// byte. No synced sector is rewritten except the one with the last copy, where the next record
/// begins, and that copy is redundant.
///
/// **Torn writes versus corruption.** Head and copy never share a sector, so one corrupt sector
/// leaves one of them, and with it the record's term, indexes, length and checksum. A record is
/// therefore intact or *faulty*, never missing. At the end of the log, a record with neither was
/// never synced and is truncated. A torn record that has one of them is kept as faulty, which is
/// safe because its entries were never acknowledged.
///
/// **Why truncation is safe.** Every record header carries `durable`, the synced offset when it was
/// written. A gap is proven durable by an intact header after it whose `durable` lies beyond the
/// gap's start, or by any later segment (created only after its predecessor was synced). Recovery
/// then fails instead of truncating. Data left after a truncation point is never such proof,
/// because its `durable` is at most that point. Nor is it later read as a record, because it does
/// not continue the checksum chain, unless identical bytes are rewritten before it, which yields
/// the same log.
///
/// **Crash safety by operation.**
/// - New segment: written and synced as a spare, renamed, and the directory synced before use. An
///   unreadable header under a final name is therefore corruption.
/// - Recycling: segments are renamed oldest first, with a directory sync after each.
/// - Reset: the new segment's header marks all earlier segments obsolete; one rename commits it.
/// - Hard state: copy 0 is written and synced, then copy 1, so a crash leaves one intact.
/// - New incarnation: the identity is written the same way, then the hard state. Each start repeats
///   this until the new incarnation has an intact hard state.
/// - Snapshot: written as a partial file, synced, renamed, and the directory synced.
/// - Format: `identity.partial` is written first and renamed last. Until then the directory counts
///   as unformatted.
enum OnDiskFormat {
  static let version = 2
  /// The assumed unit of disk writes and of corruption, in bytes. The format is also safe on disks
  /// with smaller sectors.
  static let sectorSize = 4096
  /// The size of a record header in bytes. Records are aligned to multiples of this size.
  static let recordHeaderSize = 64
  static let segmentHeaderSize = 128

  static let identityFile = "identity"
  static let identityPartial = "identity.partial"
  static let hardStateFile = "ballot"
  static let reserveFile = "reserve"
  static let addressFile = "addresses"
  static let epochFile = "epochs"
  static let foundingFile = "founding"
  static let shutdownFile = "shutdown"
  static let syncedEndFile = "wal/synced"
  static let lockFile = "lock"
  /// mkfs creates this directory on ext2, ext3 and ext4. It is ignored when checking that a data
  /// directory is empty.
  static let lostAndFoundDirectory = "lost+found"
  static let logDirectory = "wal"
  static let snapshotDirectory = "snapshots"
  /// The files and subdirectories whose presence shows that a directory contains node data.
  static let nodeDataNames = [
    identityFile, identityPartial, hardStateFile, reserveFile, logDirectory, snapshotDirectory,
  ]

  /// The offset of the segment header's second copy.
  static let segmentHeaderCopy = sectorSize
  /// The offset of the first record in a segment.
  static let firstRecord = sectorSize + segmentHeaderSize

  static func sectorBoundary(from offset: Int) -> Int {
    (offset + sectorSize - 1) / sectorSize * sectorSize
  }

  /// Returns the offset of a record's second header, given the offset `head` of its first header
  /// and its body size `stored`. The two headers are always in different sectors.
  static func copyOffset(head: Int, stored: Int) -> Int {
    sectorBoundary(from: head + recordHeaderSize + stored)
  }

  /// The offset of the record that follows the one at `head`.
  static func nextRecord(head: Int, stored: Int) -> Int {
    copyOffset(head: head, stored: stored) + recordHeaderSize
  }

  /// The segment size needed for one record with a body of `stored` bytes, or the configured size
  /// `nominal` if that is larger.
  static func segmentSize(nominal: Int, stored: Int) -> Int {
    max(nominal, sectorBoundary(from: nextRecord(head: firstRecord, stored: stored)))
  }

  static func segmentPath(_ sequence: UInt64) -> String { "wal/\(sequence).log" }
  static func sparePath(_ number: UInt64) -> String { "wal/spare-\(number)" }

  static func segmentSequence(name: String) -> UInt64? {
    name.hasSuffix(".log") ? canonicalNumber(name.dropLast(4)) : nil
  }

  static func spareNumber(name: String) -> UInt64? {
    name.hasPrefix("spare-") ? canonicalNumber(name.dropFirst(6)) : nil
  }

  /// Parses a decimal number. Returns nil for non-canonical forms, such as leading zeros or a plus
  /// sign.
  static func canonicalNumber(_ text: Substring) -> UInt64? {
    guard let number = UInt64(text), String(number) == text else { return nil }
    return number
  }
}
