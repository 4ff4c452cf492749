internal import BinaryCodec
internal import Glibc
internal import SystemPackage

/// Writes whole sectors with O_DIRECT (open(2)) from an aligned buffer, to avoid caching pages that
/// are never read.
///
/// If a write starts in the middle of a sector, the sector's earlier bytes must be written again.
/// They are taken from a cached copy of the last sector written, or else read from the file.
struct DirectIOWriter: ~Copyable {
  enum WriteResult: Equatable {
    case written
    /// The file system or the alignment does not allow direct I/O. Some bytes may have been
    /// written.
    case unsupported
    case failed(Errno)
  }

  private let file: FileDescriptor
  /// A second descriptor for the file, opened with O_DIRECT, so that reads through `file` need no
  /// alignment. Nil if opening it failed or the file system rejected a direct write.
  private var direct: FileDescriptor?
  private let buffer: UnsafeMutableRawBufferPointer
  /// The file offset of the last sector written, and the location of its cached copy in `buffer`.
  /// Nil if no sector is cached.
  private var tail: (offset: Int, location: Int)?

  private static var sector: Int { Limits.directAlignment }

  /// - Parameter file: must stay open for reading and writing during the writer's lifetime.
  init(_ file: FileDescriptor) {
    self.file = file
    // Reopen through /proc, because the file may have been renamed.
    direct = try? FileDescriptor.open(
      "/proc/self/fd/\(file.rawValue)", .writeOnly,
      options: [.closeOnExec, Self.directIOOption])
    buffer = .allocate(byteCount: Limits.directBufferSize, alignment: Self.sector)
  }

  deinit {
    try? direct?.close()
    buffer.deallocate()
  }

  /// Writes `bytes` at `offset`. The write must end at a sector boundary.
  mutating func write(_ bytes: Bytes, at offset: Int) -> WriteResult {
    let (first, end) = (offset / Self.sector * Self.sector, offset + bytes.count)
    guard direct != nil, !bytes.isEmpty, end.isMultiple(of: Self.sector),
      loadPrefix(offset - first, at: first)
    else { return .unsupported }
    let outcome = bytes.withUnsafeBytes { write($0, after: offset - first, at: first) }
    if outcome == .unsupported { disableDirectIO() }
    return outcome
  }

  private mutating func disableDirectIO() {
    try? direct?.close()
    direct = nil
  }

  // fcntl.h defines O_DIRECT only with _GNU_SOURCE, and its value depends on the architecture.
  #if arch(arm64)
    static let directIOOption = FileDescriptor.OpenOptions(rawValue: 0o200000)
  #else
    static let directIOOption = FileDescriptor.OpenOptions(rawValue: 0o40000)
  #endif

  /// Drops the cached last sector. Call before the file is modified by other means.
  mutating func invalidateTail() { tail = nil }

  // Prepares a write that starts in the middle of a sector, by loading the first `count` bytes of
  // that sector into the buffer. `first` is the sector's file offset.
  private mutating func loadPrefix(_ count: Int, at first: Int) -> Bool {
    guard count > 0 else { return true }
    let prefix = UnsafeMutableRawBufferPointer(rebasing: buffer[..<count])
    if let tail, tail.offset == first {
      // No copy is needed if the cached sector is already at the start of the buffer.
      if tail.location > 0 { prefix.copyBytes(from: buffer[tail.location..<tail.location + count]) }
      return true
    }
    // Invalidate the cached sector, because the read below may overwrite it in `buffer`.
    tail = nil
    let bytesRead = try? file.read(
      fromAbsoluteOffset: Int64(first), into: prefix, retryOnInterrupt: true)
    return bytesRead == count
  }

  // Writes in buffer-sized chunks. The first chunk starts with the `prefix` bytes already in the
  // buffer.
  private mutating func write(
    _ source: UnsafeRawBufferPointer, after prefix: Int, at first: Int
  ) -> WriteResult {
    var (taken, filled, fileOffset) = (0, prefix, first)
    // Invalidate the cached sector until the write succeeds, so that it is reread after a failure.
    tail = nil
    while taken < source.count {
      let count = min(buffer.count - filled, source.count - taken)
      buffer[filled..<filled + count].copyBytes(from: source[taken..<taken + count])
      taken += count
      filled += count
      let run = UnsafeRawBufferPointer(rebasing: buffer[..<filled])
      let outcome = write(run, at: fileOffset)
      guard outcome == .written else { return outcome }
      fileOffset += filled
      if taken == source.count {
        tail = (offset: fileOffset - Self.sector, location: filled - Self.sector)
      }
      filled = 0
    }
    return .written
  }

  private func write(_ run: UnsafeRawBufferPointer, at offset: Int) -> WriteResult {
    guard let direct else { return .unsupported }
    var done = 0
    while done < run.count {
      do {
        let count = try direct.write(
          toAbsoluteOffset: Int64(offset + done), UnsafeRawBufferPointer(rebasing: run[done...]),
          retryOnInterrupt: true)
        guard count > 0 else { return .unsupported }
        done += count
      } catch {
        let code = error as? Errno ?? .ioError
        return [.invalidArgument, .notSupported].contains(code) ? .unsupported : .failed(code)
      }
    }
    return .written
  }
}
