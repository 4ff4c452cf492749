internal import BinaryCodec
internal import Determinism

/// Files that wait to become segments, and the reserve of space for a full disk.
///
/// When there is no space for a spare, the reserve file is removed, so that a snapshot can be
/// written and the log compacted. No new spare is made until there is room for the reserve as well,
/// so appends never take the space that compaction needs.
struct SparePool<Files: FileSystem> {
  let files: Files
  let options: LogOptions
  private(set) var spares: [Spare]
  private(set) var hasReserve: Bool
  private var nextNumber: UInt64
  /// Files that nobody needs, oldest first. They are removed one after the other, each durably
  /// before the next, so that a crash never leaves a log with a hole.
  private var surplus: [Surplus] = []
  /// The first of them is being removed.
  private var isClearing = false

  init(files: Files, options: LogOptions, spares: [Spare], hasReserve: Bool) {
    self.files = files
    self.options = options
    self.spares = spares
    self.hasReserve = hasReserve
    nextNumber = (spares.map(\.number).max() ?? 0) + 1
  }

  /// Makes sure that for each size there is a spare of at least that size.
  mutating func reserve(_ sizes: [Int]) throws(LogFault) {
    guard !sizes.isEmpty else { return }
    var free = spares.map(\.size).sorted()
    for size in sizes.sorted() {
      if let fit = free.firstIndex(where: { $0 >= size }) {
        free.remove(at: fit)
      } else {
        try make(size)
      }
    }
  }

  /// The smallest spare of at least `size`; it leaves the pool.
  mutating func take(_ size: Int) -> Spare? {
    let fitting = spares.indices.filter { spares[$0].size >= size }
    guard let best = fitting.min(by: { spares[$0].size < spares[$1].size }) else { return nil }
    return spares.remove(at: best)
  }

  /// A segment that nobody needs becomes a spare or is removed. Its old records name their old
  /// segment and are never read as new ones.
  mutating func giveUp(segment path: String, size: Int) {
    surplus.append(Surplus(path: path, size: size, isSegment: true))
  }

  mutating func giveUp(snapshot path: String) {
    surplus.append(Surplus(path: path, size: 0, isSegment: false))
  }

  /// A snapshot needs room, so all spares but one are removed, and no new ones are kept.
  mutating func makeRoom() {
    for place in surplus.indices { surplus[place].isSegment = false }
    for spare in spares.dropFirst() {
      surplus.append(Surplus(path: spare.path, size: spare.size, isSegment: false))
    }
    spares.removeLast(max(0, spares.count - 1))
  }

  /// The order to remove or recycle the next file that nobody needs; nil when there is none, or
  /// while one is being carried out.
  mutating func orderClearing() -> SpareOrder? {
    guard !isClearing, let next = surplus.first else { return nil }
    isClearing = true
    guard next.isSegment, next.size == options.segmentSize, spares.count < options.spareLimit
    else { return SpareOrder(work: .remove(path: next.path), number: 0, size: 0) }
    return order(.recycle(path: next.path))
  }

  /// An order for a spare, with a number of its own.
  mutating func order(_ work: SpareOrder.Work = .make) -> SpareOrder {
    defer { nextNumber += 1 }
    return SpareOrder(work: work, number: nextNumber, size: options.segmentSize)
  }

  /// An order was carried out or failed. A file that could not be removed is tried again.
  mutating func ended(_ order: SpareOrder, isDone: Bool) {
    switch order.work {
    case .make:
      if isDone { spares.append(Spare(number: order.number, size: order.size)) }
    case .recycle:
      clearingEnded(isDone)
      if isDone { spares.append(Spare(number: order.number, size: order.size)) }
    case .remove:
      clearingEnded(isDone)
      if isDone { restoreReserve() }
    }
  }

  private mutating func clearingEnded(_ isDone: Bool) {
    isClearing = false
    if isDone { surplus.removeFirst() }
  }

  private mutating func make(_ size: Int) throws(LogFault) {
    guard restoreReserve(beside: size) else {
      throw .diskFull(path: OnDiskFormat.reserveFile)
    }
    let order = SpareOrder(work: .make, number: nextNumber, size: size)
    nextNumber += 1
    do {
      try order.carryOut(on: files)
    } catch {
      guard case .noSpace(let path) = error else { throw .file(error) }
      releaseReserve()
      throw .diskFull(path: path)
    }
    ended(order, isDone: true)
  }

  /// Makes the reserve again when it fits and leaves `size` bytes more.
  @discardableResult
  mutating func restoreReserve(beside size: Int = 0) -> Bool {
    guard !hasReserve else { return true }
    guard let free = try? files.freeSpace(), free >= options.reserveSize + size else {
      return false
    }
    hasReserve = (try? Self.makeReserve(files, options)) != nil
    return hasReserve
  }

  // A failure here is ignored: the disk is full, and there is nothing else to remove.
  private mutating func releaseReserve() {
    try? files.discard(OnDiskFormat.reserveFile)
    try? files.syncDirectory("")
    hasReserve = false
  }

  static func makeReserve(_ files: Files, _ options: LogOptions) throws(FileFault) {
    try files.discard(OnDiskFormat.reserveFile)
    let file = try files.create(OnDiskFormat.reserveFile)
    do {
      // Zeros would hold no room where the file system compresses, as ZFS and btrfs do.
      var dice = Dice(seed: UInt64(options.reserveSize))
      for start in stride(from: 0, to: options.reserveSize, by: Limits.noiseRun) {
        let count = min(Limits.noiseRun, options.reserveSize - start)
        try file.writeThrough(noise(count, &dice)[...], at: start)
      }
      try file.sync()
      try files.syncDirectory("")
    } catch {
      try files.discard(OnDiskFormat.reserveFile)
      throw error
    }
  }
}

extension SparePool {
  private static func noise(_ count: Int, _ dice: inout Dice) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: count)
    bytes.withUnsafeMutableBytes { buffer in
      for place in stride(from: 0, to: count - 7, by: 8) {
        buffer.storeBytes(of: dice.next(), toByteOffset: place, as: UInt64.self)
      }
    }
    return bytes
  }
}

/// A file that waits to become a segment.
struct Spare {
  let number: UInt64
  let size: Int
  var path: String { OnDiskFormat.sparePath(number) }
}

/// A file that nobody needs.
private struct Surplus {
  let path: String
  let size: Int
  /// Whether it may become a spare.
  var isSegment: Bool
}
