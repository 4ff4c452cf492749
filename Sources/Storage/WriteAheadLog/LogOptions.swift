/// Sizes that a log is opened with. They may differ from run to run; files keep what they were made
/// with.
public struct LogOptions: Hashable, Sendable {
  /// Bytes of a segment. 64 MiB: rolling is rare, a recycled file is reused within minutes under
  /// load.
  public let segmentSize: Int
  /// Bytes of the reserve file: what a snapshot and the next segment may need on a full disk.
  public let reserveSize: Int
  /// Recycled segments that are kept for reuse; further ones are removed. A snapshot mark of a busy
  /// log frees as many bytes of segments as the state has, up to a GiB (more above 4 GiB). When all
  /// of those are kept, no new segment has to be zeroed while clients write.
  public let spareLimit: Int
  /// How many bytes of segments before the newest snapshot's a start still reads, for followers
  /// that are a little behind.
  public let readTail: Int

  /// Bytes at the end of the last segment that a full disk keeps for the entries of an election.
  var electionReserve: Int { segmentSize / 4 }

  /// - Precondition: `segmentSize` is a multiple of 4096, at least four sectors, below 4 GiB.
  public init(
    segmentSize: Int = 64 << 20, reserveSize: Int = 64 << 20, spareLimit: Int = 16,
    readTail: Int = 16 << 20
  ) {
    precondition(
      segmentSize % OnDiskFormat.sectorSize == 0 && segmentSize >= Limits.smallestSegment
        && segmentSize <= UInt32.max && reserveSize >= 0 && spareLimit >= 1 && readTail >= 0,
      "LogOptions: segment \(segmentSize), reserve \(reserveSize), spares \(spareLimit)")
    self.segmentSize = segmentSize
    self.reserveSize = reserveSize
    self.spareLimit = spareLimit
    self.readTail = readTail
  }
}
