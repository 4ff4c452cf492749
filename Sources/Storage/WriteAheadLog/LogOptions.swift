/// Size settings for opening a log. They may change between runs; existing files keep their
/// original sizes.
public struct LogOptions: Hashable, Sendable {
  /// The segment size in bytes. At the default of 64 MiB, rotation is rare and a recycled file is
  /// reused within minutes under load.
  public let segmentSize: Int
  /// The size in bytes of the reserve file. When the disk is full, this file is deleted to free
  /// space for a snapshot and the next log segment.
  public let reserveSize: Int
  /// The maximum number of obsolete segment files kept for reuse. Under heavy load, each snapshot
  /// makes about as many bytes of log obsolete as the state machine holds, up to 1 GiB (more if the
  /// state exceeds 4 GiB). Keeping all those files avoids zero-filling new segments while clients
  /// write.
  public let spareLimit: Int
  /// How many bytes of log to load at startup even though the newest snapshot already covers them.
  /// They are counted backward from the segment that contains the snapshot's index. These entries
  /// let slightly lagging followers catch up without a snapshot.
  public let readTail: Int

  /// The number of bytes reserved at the end of the last segment, so that a new leader's first
  /// entry can be stored even when the disk is full.
  var electionReserve: Int { segmentSize / 4 }

  /// - Precondition: `segmentSize` is a multiple of 4096, at least four sectors, below 4 GiB.
  public init(
    segmentSize: Int = 64 << 20, reserveSize: Int = 64 << 20, spareLimit: Int = 16,
    readTail: Int = 16 << 20
  ) {
    precondition(
      segmentSize % OnDiskFormat.sectorSize == 0 && segmentSize >= Limits.minSegmentSize
        && segmentSize <= UInt32.max && reserveSize >= 0 && spareLimit >= 1 && readTail >= 0,
      "LogOptions: segment \(segmentSize), reserve \(reserveSize), spares \(spareLimit)")
    self.segmentSize = segmentSize
    self.reserveSize = reserveSize
    self.spareLimit = spareLimit
    self.readTail = readTail
  }
}
