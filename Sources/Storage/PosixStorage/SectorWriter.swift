internal import BinaryCodec
internal import Glibc
internal import SystemPackage

/// Writes whole sectors past the page cache (O_DIRECT of open(2)), from aligned memory of its own.
/// No page is made that nobody reads.
///
/// When a write begins inside a sector, the bytes before it come from the last write or from the
/// file.
struct SectorWriter: ~Copyable {
  /// What can become of a write.
  enum Outcome: Equatable {
    case written
    /// The file system or the alignment does not allow it. Some bytes may be written.
    case refused
    case failed(Errno)
  }

  private let file: FileDescriptor
  /// The same file, opened again with O_DIRECT, so that reads by the other descriptor need no
  /// alignment. Nil when that failed, or the file system has refused a write.
  private var direct: FileDescriptor?
  private let room: UnsafeMutableRawBufferPointer
  /// The last sector that was written here: its offset in the file and in the buffer. Nil when its
  /// content is not known.
  private var tail: (offset: Int, place: Int)?

  private static var sector: Int { Limits.directAlignment }

  /// - Parameter file: open for reading and writing while this writes.
  init(_ file: FileDescriptor) {
    self.file = file
    // By way of the descriptor: the file's name may have changed.
    direct = try? FileDescriptor.open(
      "/proc/self/fd/\(file.rawValue)", .writeOnly,
      options: [.closeOnExec, Self.passingTheCache])
    room = .allocate(byteCount: Limits.directRoom, alignment: Self.sector)
  }

  deinit {
    try? direct?.close()
    room.deallocate()
  }

  /// Writes `bytes`, which must end with a sector, at `offset`.
  mutating func write(_ bytes: Bytes, at offset: Int) -> Outcome {
    let (first, end) = (offset / Self.sector * Self.sector, offset + bytes.count)
    guard direct != nil, !bytes.isEmpty, end.isMultiple(of: Self.sector),
      readLead(offset - first, at: first)
    else { return .refused }
    let outcome = bytes.withUnsafeBytes { write($0, behind: offset - first, at: first) }
    if outcome == .refused { giveUp() }
    return outcome
  }

  private mutating func giveUp() {
    try? direct?.close()
    direct = nil
  }

  // fcntl.h shows O_DIRECT to GNU's C alone, and has one for each processor.
  #if arch(arm64)
    static let passingTheCache = FileDescriptor.OpenOptions(rawValue: 0o200000)
  #else
    static let passingTheCache = FileDescriptor.OpenOptions(rawValue: 0o40000)
  #endif

  /// Somebody else writes to the file, so the content of the last sector is not known any more.
  mutating func forget() { tail = nil }

  // Puts the bytes before the new ones in their first sector into the buffer.
  private mutating func readLead(_ count: Int, at first: Int) -> Bool {
    guard count > 0 else { return true }
    let lead = UnsafeMutableRawBufferPointer(rebasing: room[..<count])
    if let tail, tail.offset == first {
      // At the beginning of the buffer it is in the right place already.
      if tail.place > 0 { lead.copyBytes(from: room[tail.place..<tail.place + count]) }
      return true
    }
    // The read may overwrite that sector in the buffer.
    tail = nil
    let got = try? file.read(fromAbsoluteOffset: Int64(first), into: lead, retryOnInterrupt: true)
    return got == count
  }

  // In runs as long as the buffer; the first begins with the bytes that were put there.
  private mutating func write(
    _ source: UnsafeRawBufferPointer, behind lead: Int, at first: Int
  ) -> Outcome {
    var (taken, filled, place) = (0, lead, first)
    // Unknown until all is written; after a failed write the file is read.
    tail = nil
    while taken < source.count {
      let count = min(room.count - filled, source.count - taken)
      room[filled..<filled + count].copyBytes(from: source[taken..<taken + count])
      taken += count
      filled += count
      let run = UnsafeRawBufferPointer(rebasing: room[..<filled])
      let outcome = write(run, at: place)
      guard outcome == .written else { return outcome }
      place += filled
      if taken == source.count {
        tail = (offset: place - Self.sector, place: filled - Self.sector)
      }
      filled = 0
    }
    return .written
  }

  private func write(_ run: UnsafeRawBufferPointer, at offset: Int) -> Outcome {
    guard let direct else { return .refused }
    var done = 0
    while done < run.count {
      do {
        let count = try direct.write(
          toAbsoluteOffset: Int64(offset + done), UnsafeRawBufferPointer(rebasing: run[done...]),
          retryOnInterrupt: true)
        guard count > 0 else { return .refused }
        done += count
      } catch {
        let code = error as? Errno ?? .ioError
        return [.invalidArgument, .notSupported].contains(code) ? .refused : .failed(code)
      }
    }
    return .written
  }
}
