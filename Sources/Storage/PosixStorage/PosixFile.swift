public import BinaryCodec
internal import Glibc
internal import Synchronization
internal import SystemPackage
public import WriteAheadLog

/// An open file of a `PosixFileSystem`, closed when its last reference is released.
///
/// I/O uses explicit offsets (pread(2), pwrite(2)), so threads may share a file as long as none
/// writes. The log opens files separately for each thread.
public final class PosixFile: StoredFile, Sendable {
  private let descriptor: FileDescriptor
  private let path: String
  private let root: String
  // Created on the first O_DIRECT write.
  private let directWriter: Mutex<DirectIOWriter?> = Mutex(nil)
  private let pacer = Mutex(SyncPacer())

  init(_ descriptor: FileDescriptor, path: String, root: String) {
    self.root = root
    self.descriptor = descriptor
    self.path = path
  }

  deinit {
    // Errors are ignored: important data is already synced, and close(2) must not be retried.
    try? descriptor.close()
  }

  /// Returns the file size in bytes, using fstat(2).
  public func size() throws(FileSystemError) -> Int {
    var status = stat()
    guard fstat(descriptor.rawValue, &status) == 0 else {
      throw FileSystemError(Errno(rawValue: errno), "fstat", path)
    }
    return Int(status.st_size)
  }

  /// Calls pread(2) until `count` bytes are read or the file ends.
  public func read(_ count: Int, at offset: Int) throws(FileSystemError) -> [UInt8] {
    // Avoid a zero capacity, with which the `Array` initializer below writes to the empty-array
    // storage that all threads share (a data race).
    guard count > 0 else { return [] }
    var error: Errno?
    let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
      (filled, error) = fill(UnsafeMutableRawBufferPointer(buffer), at: offset)
    }
    if let error { throw FileSystemError(error, "pread", path) }
    return bytes
  }

  /// Reads into a reused buffer, because faulting in new pages costs more than the read.
  public func read(
    _ count: Int, at offset: Int, into buffer: inout [UInt8]
  ) throws(FileSystemError) {
    guard buffer.count == count else {
      buffer = []
      buffer = try read(count, at: offset)
      return
    }
    let (filled, error) = buffer.withUnsafeMutableBytes { fill($0, at: offset) }
    if let error { throw FileSystemError(error, "pread", path) }
    buffer.removeLast(count - filled)
  }

  private func fill(_ buffer: UnsafeMutableRawBufferPointer, at offset: Int) -> (Int, Errno?) {
    var filled = 0
    do {
      while filled < buffer.count {
        let rest = UnsafeMutableRawBufferPointer(rebasing: buffer[filled...])
        let bytesRead = try descriptor.read(
          fromAbsoluteOffset: Int64(offset + filled), into: rest, retryOnInterrupt: true)
        if bytesRead == 0 { break }
        filled += bytesRead
      }
      return (filled, nil)
    } catch {
      return (filled, error as? Errno ?? .ioError)
    }
  }

  /// Calls pwrite(2) until all bytes are written.
  public func write(_ bytes: Bytes, at offset: Int) throws(FileSystemError) {
    invalidateCachedSector()
    try posix("pwrite", path, on: root) {
      try bytes.withUnsafeBytes { buffer in
        var done = 0
        while done < buffer.count {
          let rest = UnsafeRawBufferPointer(rebasing: buffer[done...])
          done += try descriptor.write(
            toAbsoluteOffset: Int64(offset + done), rest, retryOnInterrupt: true)
        }
      }
    }
  }

  /// Writes with O_DIRECT, falling back to buffered I/O if the file system does not support it.
  public func writeThrough(_ bytes: Bytes, at offset: Int) throws(FileSystemError) {
    let outcome = directWriter.withLock { writer in
      var open = writer.take() ?? DirectIOWriter(descriptor)
      let outcome = open.write(bytes, at: offset)
      writer = consume open
      return outcome
    }
    switch outcome {
    case .written: break
    case .unsupported: try write(bytes, at: offset)
    case .failed(let code): throw FileSystemError(code, "pwrite", path, on: root)
    }
  }

  // Discards the O_DIRECT writer's cached copy of the last sector. Call this before modifying the
  // file by any other means, which would make that copy stale.
  private func invalidateCachedSector() { directWriter.withLock { $0?.invalidateTail() } }

  /// Reserves the file's blocks, so that later writes cannot run out of space, and then fills them
  /// with zeros. Without the zeros, the first write to each block would change file system
  /// metadata, making fdatasync(2) wait for the journal.
  public func allocate(_ size: Int, rest: (Int) -> Void) throws(FileSystemError) {
    guard size > 0 else { return try truncate(to: 0) }
    try reserve(size)
    try writeZeros(size, rest)
    try truncate(to: size)
  }

  /// Reserves the blocks with posix_fallocate(3), and writes nothing.
  public func reserve(_ size: Int) throws(FileSystemError) {
    guard size > 0 else { return }
    invalidateCachedSector()
    var code = EINTR
    while code == EINTR { code = posix_fallocate(descriptor.rawValue, 0, off_t(size)) }
    guard code == 0 else {
      throw FileSystemError(Errno(rawValue: code), "posix_fallocate", path, on: root)
    }
  }

  /// Syncs, unless `SyncPacer` finds that this disk is better served by fewer syncs.
  public func endStep() throws(FileSystemError) {
    guard pacer.withLock({ $0.isDueAfterStep() }) else { return }
    let start = SuspendingClock.now
    try sync()
    pacer.withLock { $0.recordSync(taking: start.duration(to: .now)) }
  }

  // Fills the file with `size` zero bytes. The writes bypass the page cache, which saves memory and
  // a copy.
  private func writeZeros(_ size: Int, _ throttle: (Int) -> Void) throws(FileSystemError) {
    let zeros = [UInt8](repeating: 0, count: min(size, Limits.zeroFillChunkSize))
    for start in stride(from: 0, to: size, by: Limits.zeroFillChunkSize) {
      let chunk = zeros[..<min(Limits.zeroFillChunkSize, size - start)]
      try writeThrough(chunk, at: start)
      try endStep()
      throttle(chunk.count)
    }
  }

  /// When running as root, changes the file's owner to the owner of `directory`.
  func inheritOwner(_ directory: String) {
    FileOwnership.follow(directory, descriptor: descriptor.rawValue)
  }

  /// Truncates or extends the file with ftruncate(2).
  public func truncate(to size: Int) throws(FileSystemError) {
    invalidateCachedSector()
    try posix("ftruncate", path) { try descriptor.resize(to: Int64(size)) }
  }

  /// Whether the file has a single hard link and no other open descriptor in any process. False if
  /// unknown. The caller must ensure that the file cannot be opened concurrently.
  func isExclusivelyOwned() -> Bool {
    var status = stat()
    guard fstat(descriptor.rawValue, &status) == 0, status.st_nlink == 1 else { return false }
    // Request a file write lease (fcntl(2)), which the kernel grants only if no other descriptor
    // has the file open. If someone opens the file during the lease, the kernel sends SIGIO, which
    // would kill this process. So first change that signal to SIGURG, which is ignored. F_SETSIG
    // and F_SETLEASE are hard-coded because fcntl.h defines them only with _GNU_SOURCE.
    let (setSignal, setLease): (CInt, CInt) = (10, 1024)
    guard fcntl(descriptor.rawValue, setSignal, SIGURG) == 0,
      fcntl(descriptor.rawValue, setLease, F_WRLCK) == 0
    else { return false }
    _ = fcntl(descriptor.rawValue, setLease, F_UNLCK)
    return true
  }

  /// Calls fdatasync(2) without retrying.
  public func sync() throws(FileSystemError) {
    // Never retry a failed sync: the retry could succeed even though the data was lost (fsync(2),
    // NOTES).
    guard fdatasync(descriptor.rawValue) == 0 else {
      throw FileSystemError(Errno(rawValue: errno), "fdatasync", path)
    }
  }
}
