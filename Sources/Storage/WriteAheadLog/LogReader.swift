internal import BinaryCodec
public import RaftTypes

/// Reads entries from the segments of a log in use, when their bodies are not in memory any more.
///
/// It changes nothing, and may run beside the thread that owns the log. Whatever it reads is right:
/// a position names one entry for ever (§5.3), and a record's checksum covers position and entry.
/// When a segment is recycled or written to meanwhile, the reader finds fewer entries, never wrong
/// ones.
public struct LogReader<Files: FileSystem> {
  private let files: Files
  private var buffer: [UInt8] = []
  /// The newest last.
  private var trails: [Trail] = []

  /// Where an earlier read ended; the next one mostly wants what follows.
  private struct Trail {
    /// The first index that was looked for, and the highest that was read past.
    let first: LogIndex
    var highest: LogIndex
    var sequence: UInt64
    /// The head of the next record, and the checksum of the one before it.
    var offset: Int
    var chain: UInt32

    /// Whether everything from `first` on comes after this place.
    func leads(to first: LogIndex) -> Bool { self.first <= first && highest < first }
  }

  /// Bytes to read at once: room for a full record, or, the second time, for a single huge entry.
  private static var windows: [Int] {
    [2 * Limits.recordTarget, Limits.rawRecord + 4 * OnDiskFormat.sectorSize]
  }

  /// How many trails are remembered: usually more than followers lag at the same time.
  private static var mostTrails: Int { 4 }

  public init(_ files: Files) { self.files = files }

  /// The entries at `positions`, which ascend: those that can be read.
  public mutating func entries(at positions: [LogPosition]) -> [Entry] {
    guard let first = positions.first?.index else { return [] }
    var search = Search(positions)
    do throws(LogFault) {
      try read(from: first, for: &search)
    } catch {
      // The caller gets what could be read.
    }
    buffer = []
    return search.found
  }

  private mutating func read(from first: LogIndex, for search: inout Search) throws(LogFault) {
    let headers = try segments(from: first)
    var trail = takeTrail(to: first, within: headers)
    for header in headers where header.sequence >= trail?.sequence ?? .zero {
      var here = Trail(
        first: trail?.first ?? first, highest: trail?.highest ?? .zero,
        sequence: header.sequence, offset: OnDiskFormat.firstRecord, chain: header.previous)
      if let trail, trail.sequence == header.sequence { here = trail }
      try scan(header, along: &here, for: &search)
      trail = here
      if search.isOver { break }
    }
    if let trail { trails.append(trail) }
    if trails.count > Self.mostTrails { trails.removeFirst() }
  }

  /// The trail that ends closest before `first`, if that is nearer than the beginning of the
  /// segments.
  private mutating func takeTrail(to first: LogIndex, within headers: [SegmentHeader]) -> Trail? {
    let leading = trails.indices.filter { place in
      trails[place].leads(to: first)
        && headers.contains { $0.sequence == trails[place].sequence }
    }
    let closest = leading.max { trails[$0].highest < trails[$1].highest }
    return closest.map { trails.remove(at: $0) }
  }

  /// The headers of the segments that may have the entry at `first` and later ones, oldest first.
  private func segments(from first: LogIndex) throws(LogFault) -> [SegmentHeader] {
    var notes: [RecoveryNote] = []
    guard let identity = try IdentityFile.read(files, repairing: false, &notes) else { return [] }
    let names: [String]
    do { names = try files.list(OnDiskFormat.logDirectory) } catch { throw LogFault(error) }
    var headers: [SegmentHeader] = []
    for sequence in names.compactMap(OnDiskFormat.segmentSequence).sorted().reversed() {
      // It was recycled a moment ago, or is damaged.
      guard let header = try? SegmentReader.header(files, sequence, identity) else { continue }
      headers.append(header)
      if header.isReset || header.base.index < first { break }
    }
    return headers.reversed()
  }

  /// Reads the records of one segment until everything is found or no record follows. Stops before
  /// the record that completed the search, because the next one may need it too.
  private mutating func scan(
    _ header: SegmentHeader, along trail: inout Trail, for search: inout Search
  ) throws(LogFault) {
    let file = try open(header)
    while true {
      // `||` would lose the error's type.
      if try pass(header, file, Self.windows[0], along: &trail, for: &search) { continue }
      guard try pass(header, file, Self.windows[1], along: &trail, for: &search) else { return }
    }
  }

  private func open(_ header: SegmentHeader) throws(LogFault) -> Files.File {
    do throws(FileFault) {
      return try files.open(OnDiskFormat.segmentPath(header.sequence))
    } catch {
      throw LogFault(error)
    }
  }

  /// Reads the records in one window.
  /// - Returns: whether there were any, and the search is not over.
  private mutating func pass(
    _ header: SegmentHeader, _ file: Files.File, _ window: Int, along trail: inout Trail,
    for search: inout Search
  ) throws(LogFault) -> Bool {
    let start = trail.offset
    guard !search.isOver, start < header.size else { return false }
    var memory: [UInt8] = []
    swap(&memory, &buffer)
    let bytes: [UInt8]
    do {
      (bytes, _) = try SegmentReader.read(
        file, min(window, header.size - start), at: start, into: consume memory)
    } catch {
      throw LogFault(error)
    }
    defer { buffer = bytes }
    var scanner = SegmentScanner(
      bytes: bytes, from: start, chain: trail.chain, sequence: header.sequence,
      path: OnDiskFormat.segmentPath(header.sequence))
    while let found = try scanner.next() {
      search.take(found)
      guard !search.isOver else { return false }
      trail.offset = scanner.position
      trail.chain = scanner.chain
      trail.highest = max(trail.highest, found.identity.last)
    }
    return trail.offset > start
  }

  /// The wanted positions, and the entries found so far.
  private struct Search {
    private let positions: [LogPosition]
    private var entries: [Entry?]
    private var missing: Int

    /// - Parameter positions: ascending, at least one.
    init(_ positions: [LogPosition]) {
      self.positions = positions
      entries = Array(repeating: nil, count: positions.count)
      missing = positions.count
    }

    var isOver: Bool { missing == 0 }
    var found: [Entry] { entries.compactMap { $0 } }

    mutating func take(_ record: SegmentScanner.Found) {
      let identity = record.identity
      var place = place(of: identity.first)
      guard place < positions.count, positions[place].index <= identity.last,
        let body = record.body, let read = try? RecordBody.unpack(body, as: identity)
      else { return }
      for entry in read where place < positions.count && entry.index == positions[place].index {
        if entry.position == positions[place] {
          if entries[place] == nil { missing -= 1 }
          entries[place] = entry
        }
        place += 1
      }
    }

    /// The place of the first wanted position at or after `index`.
    private func place(of index: LogIndex) -> Int {
      var (low, high) = (0, positions.count)
      while low < high {
        let middle = (low + high) / 2
        if positions[middle].index < index { low = middle + 1 } else { high = middle }
      }
      return low
    }
  }
}
