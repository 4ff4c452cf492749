internal import Glibc
package import NIOCore
internal import Synchronization

/// One page in a file that has no name, and so leaves nothing behind.
package final class ProbeFile: Sendable {
  private let directory: String
  private let descriptor = Mutex<Int32>(-1)

  package init(in directory: String) { self.directory = directory }

  deinit { descriptor.withLock { if $0 >= 0 { close($0) } } }

  /// Writes, syncs and reads the page, and returns how long the first two took.
  package func measure() throws(IOError) -> Duration {
    let file = try descriptor.withLock { file throws(IOError) in
      if file < 0 { file = try create() }
      return file
    }
    var page = [UInt8](repeating: 0, count: 4096)
    let start = SuspendingClock.now
    // Like the log, which is preallocated, this overwrites the same blocks.
    try check(pwrite(file, page, page.count, 0), "write")
    try check(Int(fdatasync(file)), "sync")
    let time = start.duration(to: .now)
    // Otherwise the read would come from the page cache.
    posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED)
    try check(pread(file, &page, page.count, 0), "read")
    return time
  }

  private func create() throws(IOError) -> Int32 {
    // O_TMPFILE of open(2), which Swift does not import.
    var file = open(directory, 0o20000000 | O_DIRECTORY | O_RDWR | O_CLOEXEC, 0o600)
    if file < 0, errno == EOPNOTSUPP || errno == EISDIR {
      let path = directory + "/.disk-probe"
      file = open(path, O_CREAT | O_RDWR | O_NOFOLLOW | O_CLOEXEC, 0o600)
      if file >= 0 { unlink(path) }
    }
    try check(Int(file), "create")
    return file
  }

  private func check(_ result: Int, _ operation: String) throws(IOError) {
    if result < 0 { throw IOError(errnoCode: errno, reason: operation) }
  }
}
