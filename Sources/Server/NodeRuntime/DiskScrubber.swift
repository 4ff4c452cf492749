internal import BinaryCodec
import Glibc
internal import Logging
internal import RaftTypes
internal import Replica
internal import WriteAheadLog

/// Periodically verifies all snapshots and sealed segments at a limited rate. Corruption in unread
/// files would otherwise go unnoticed until the last good copy is lost.
///
/// Unchecked `Sendable`: only the scrub thread calls it.
final class DiskScrubber<Files: FileSystem & Sendable>: @unchecked Sendable {
  private let files: Files
  private let mailbox: ReplicaMailbox
  private let log: Logger
  /// The corrupt log records that have already been reported. A repair writes a new copy elsewhere
  /// and leaves the original corrupt, so later passes would otherwise report it again.
  private var reported: Set<String> = []

  /// The read rate limit: a tenth of the speed of the slowest supported disk.
  private static var bytesPerSecond: Int { 8 << 20 }
  /// Seconds between passes, so that corruption is reported within an hour.
  private static var passInterval: Int { 600 }
  /// The interval between checks for a stop request while sleeping, in microseconds.
  private static var pollInterval: UInt32 { 100_000 }

  init(files: Files, mailbox: ReplicaMailbox, log: Logger) {
    self.files = files
    self.mailbox = mailbox
    self.log = log
  }

  /// Verifies all files periodically until `isStopping` returns true.
  func run(until isStopping: () -> Bool) {
    BackgroundThreadPriority.apply()
    while pause(seconds: Self.passInterval, isStopping) {
      scrubOnce { bytes in self.pause(bytes: bytes, isStopping) }
    }
  }

  /// Verifies every file once.
  /// - Parameter shouldContinue: Called with the number of bytes read. Returning false ends the
  ///   pass.
  func scrubOnce(_ shouldContinue: (Int) -> Bool) {
    do throws(LogError) {
      for position in try LogScrubber(files).snapshots() {
        guard scrubSnapshot(position, shouldContinue) else { return }
      }
      for sequence in try LogScrubber(files).sealedSegments() {
        guard scrubSegment(sequence, shouldContinue) else { return }
      }
    } catch {
      log.debug("cannot scrub the data directory: \(error)")
    }
  }

  private func scrubSnapshot(_ position: LogPosition, _ shouldContinue: (Int) -> Bool) -> Bool {
    do throws(LogError) {
      var reader = try SnapshotReader(files, snapshot: position)
      while let chunk = try reader.next() {
        guard shouldContinue(chunk.count) else { return false }
      }
      if !(try reader.hasBothHeaders()) { mailbox.post([.snapshotDamaged(position)]) }
    } catch {
      if case .damaged = error { mailbox.post([.snapshotDamaged(position)]) }
    }
    return true
  }

  private func scrubSegment(_ sequence: UInt64, _ shouldContinue: (Int) -> Bool) -> Bool {
    var size = 0
    do throws(LogError) {
      let found = try LogScrubber(files).rottenRecords(inSegment: sequence)
      size = found.size
      for record in found.records {
        guard reported.insert("\(record.path)@\(record.offset)").inserted else { continue }
        log.warning("\(record.path): the record at byte \(record.offset) is corrupt")
        mailbox.post([.recordDamaged(first: record.first, last: record.last)])
      }
    } catch {
      // Only log the error. Either the segment was recycled during the scrub, or it is corrupt
      // outside the record bodies, which recovery reports at the next startup.
      log.debug("segment \(sequence): \(error)")
    }
    return shouldContinue(size)
  }

  private func pause(bytes: Int, _ isStopping: () -> Bool) -> Bool {
    pause(microseconds: bytes * 1_000_000 / Self.bytesPerSecond, isStopping)
  }

  private func pause(seconds: Int, _ isStopping: () -> Bool) -> Bool {
    pause(microseconds: seconds * 1_000_000, isStopping)
  }

  private func pause(microseconds: Int, _ isStopping: () -> Bool) -> Bool {
    var remaining = microseconds
    while remaining > 0 {
      if isStopping() { return false }
      usleep(min(UInt32(clamping: remaining), Self.pollInterval))
      remaining -= Int(Self.pollInterval)
    }
    return !isStopping()
  }
}
