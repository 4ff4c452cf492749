internal import Determinism
internal import Faults
internal import Glibc

/// Corrupts the data in log and snapshot files, avoiding the preallocated zeros at the end.
enum FileCorruptor {
  /// Returns the paths of the log segments and completed snapshots in a data directory.
  static func files(_ data: String) -> [String] {
    let logs = Directory.names(in: data + "/wal").filter { $0.hasSuffix(".log") }
    let snapshots = Directory.names(in: data + "/snapshots").filter { $0.hasPrefix("snapshot-") }
    return logs.map { "\(data)/wal/\($0)" } + snapshots.map { "\(data)/snapshots/\($0)" }
  }

  /// Flips up to `bits` bits at or after `start`, each in a different sector, and returns their
  /// byte offsets.
  static func flip(
    _ file: String, bits: Int, from start: Int = 0, _ random: inout SeededRandom
  ) throws(HarnessError) -> [Int] {
    let used = try usedBytes(file)
    guard used > start else { return [] }
    let descriptor = open(file, O_RDWR | O_CLOEXEC)
    guard descriptor >= 0 else { throw TextFile.failure("open", file) }
    defer { close(descriptor) }
    var offsets: [Int] = []
    for _ in 0..<bits {
      let offset = start + Int(random.below(UInt64(used - start)))
      guard !offsets.contains(where: { $0 / 4096 == offset / 4096 }) else { continue }
      var byte: UInt8 = 0
      guard pread(descriptor, &byte, 1, off_t(offset)) == 1 else { continue }
      byte ^= 1 << UInt8(random.below(8))
      guard pwrite(descriptor, &byte, 1, off_t(offset)) == 1 else {
        throw TextFile.failure("write", file)
      }
      offsets.append(offset)
    }
    fsync(descriptor)
    return offsets
  }

  /// Truncates the file at a random offset within its written data. Returns the new length, or nil
  /// if the file holds no data.
  static func truncate(_ file: String, _ random: inout SeededRandom) throws(HarnessError) -> Int? {
    let used = try usedBytes(file)
    guard used > 0 else { return nil }
    let length = Int(random.below(UInt64(used)))
    guard Glibc.truncate(file, off_t(length)) == 0 else {
      throw TextFile.failure("truncate", file)
    }
    return length
  }

  /// Returns the length up to the last nonzero byte. Log segments are preallocated with zeros.
  static func usedBytes(_ file: String) throws(HarnessError) -> Int {
    let descriptor = open(file, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw TextFile.failure("open", file) }
    defer { close(descriptor) }
    var end = Int(lseek(descriptor, 0, SEEK_END))
    var buffer = [UInt8](repeating: 0, count: 1 << 20)
    while end > 0 {
      let begin = max(0, end - buffer.count)
      let count = pread(descriptor, &buffer, end - begin, off_t(begin))
      guard count == end - begin else { throw TextFile.failure("read", file) }
      if let last = buffer[..<count].lastIndex(where: { $0 != 0 }) { return begin + last + 1 }
      end = begin
    }
    return 0
  }
}
