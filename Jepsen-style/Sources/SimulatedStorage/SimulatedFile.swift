package import BinaryCodec
internal import Faults
package import WriteAheadLog

/// An open file of a `SimulatedDisk`.
package final class SimulatedFile: StoredFile {
  private let disk: SimulatedDisk
  private let inode: SimulatedInode
  private let path: String

  init(_ disk: SimulatedDisk, _ inode: SimulatedInode, _ path: String) {
    self.disk = disk
    self.inode = inode
    self.path = path
    inode.openCount += 1
  }

  deinit { inode.openCount -= 1 }

  package func size() throws(FileSystemError) -> Int {
    try disk.rejectIfDown()
    return inode.content.count
  }

  package func read(_ count: Int, at offset: Int) throws(FileSystemError) -> [UInt8] {
    try disk.rejectIfDown()
    guard offset < inode.content.count else { return [] }
    let range = offset..<min(inode.content.count, offset + count)
    guard inode.canRead(range) else {
      throw .io(path: path, operation: "pread", code: 5)
    }
    disk.bytesRead += range.count
    disk.largestRead = max(disk.largestRead, range.count)
    return Array(inode.content[range])
  }

  package func write(_ bytes: Bytes, at offset: Int) throws(FileSystemError) {
    disk.onWrite?(bytes)
    let crashes = try disk.step("write \(path) \(offset) \(bytes.count)")
    if disk.unwritable.contains(path)
      || disk.isStrict && !inode.repairSectors(in: offset..<offset + bytes.count)
    {
      throw .io(path: path, operation: "pwrite", code: 5)
    }
    if disk.failsNextWrite {
      disk.failsNextWrite = false
      disk.counts.add(.writeError)
      throw .io(path: path, operation: "pwrite", code: 5)
    }
    let available = availableSize(for: offset + bytes.count)
    inode.write(bytes.prefix(max(0, available - offset)), at: offset)
    try finish(crashes, isComplete: available == offset + bytes.count)
  }

  package func allocate(_ size: Int, rest: (Int) -> Void) throws(FileSystemError) {
    let crashes = try disk.step("allocate \(path) \(size)")
    let available = availableSize(for: size)
    inode.resize(to: 0)
    inode.resize(to: available)
    try finish(crashes, isComplete: available == size)
  }

  package func truncate(to size: Int) throws(FileSystemError) {
    let crashes = try disk.step("truncate \(path) \(size)")
    if disk.isStrict {
      inode.unreadable = inode.unreadable.filter { $0 * SimulatedInode.sector < size }
    }
    inode.resize(to: size)
    try disk.finish(crashes)
  }

  package func sync() throws(FileSystemError) {
    try disk.syncStep(path, inode)
    disk.syncs += 1
    if disk.failsNextSync {
      disk.failsNextSync = false
      disk.counts.add(.syncError)
      throw .io(path: path, operation: "fdatasync", code: 5)
    }
    if disk.ignoresSyncsUntracked { return }
    if disk.ignoresSyncs {
      inode.ignoreSync()
      disk.counts.add(.lyingSync)
    } else {
      inode.sync()
    }
  }

  // The largest file size, up to `size`, that the disk's capacity allows.
  private func availableSize(for size: Int) -> Int {
    let growth = size - inode.content.count
    guard growth > 0, disk.capacity < .max else { return size }
    return size - max(0, growth - max(0, disk.capacity - disk.used))
  }

  private func finish(_ crashes: Bool, isComplete: Bool) throws(FileSystemError) {
    try disk.finish(crashes)
    if !isComplete { throw .noSpace(path: path) }
  }
}
