internal import BinaryCodec
package import Determinism
package import Faults

/// A simulated file's contents, with an undo log of unsynced changes.
///
/// `content` is what a read would return. A power loss undoes all unsynced changes, then reapplies
/// a part of them.
package final class SimulatedInode {
  private struct UndoRecord {
    /// The range that was written, or nil if the file was resized.
    let written: Range<Int>?
    let oldSize: Int
    let newSize: Int
    /// The bytes that were overwritten or cut off.
    let oldBytes: [UInt8]

    var hasEffect: Bool { oldSize != newSize || written?.isEmpty == false }
  }
  private enum RedoRecord {
    case write(offset: Int, [UInt8], extendsFile: Bool)
    case resize(Int, changesSize: Bool)
  }

  package static let sector = 4096

  package private(set) var content: [UInt8]
  /// The number of open handles.
  var openCount = 0
  private var unsynced: [UndoRecord] = []
  /// The durable contents, once a failed sync has dropped changes that reads still return.
  private var divergedContent: [UInt8]?
  /// Whether a sync reported success without persisting pending changes.
  private(set) var hasIgnoredSync = false
  /// Sectors that `corrupt` has damaged, including the unreadable ones.
  package private(set) var corruptSectors: Set<Int> = []
  /// Sectors whose reads fail with EIO.
  package var unreadable: Set<Int> = []
  /// Each sector's contents before its last write, used to simulate lost writes.
  private var previousContents: [Int: [UInt8]] = [:]
  private let keepsPreviousSectors: Bool

  init(_ content: [UInt8] = [], keepsPreviousSectors: Bool = false) {
    self.content = content
    self.keepsPreviousSectors = keepsPreviousSectors
  }

  func write(_ bytes: Bytes, at offset: Int) {
    let oldSize = content.count
    let range = bytes.isEmpty ? 0..<0 : offset..<offset + bytes.count
    if range.upperBound > oldSize { Self.resize(&content, to: range.upperBound) }
    if keepsPreviousSectors { savePreviousContents(range) }
    unsynced.append(
      UndoRecord(
        written: range, oldSize: oldSize, newSize: content.count, oldBytes: Array(content[range])))
    content.replaceSubrange(range, with: bytes)
  }

  func resize(to size: Int) {
    unsynced.append(
      UndoRecord(
        written: nil, oldSize: content.count, newSize: size,
        oldBytes: Array(content.dropFirst(size))))
    Self.resize(&content, to: size)
  }

  func sync() {
    if divergedContent != nil { divergedContent = afterCrash(.everything).content }
    unsynced.removeAll(keepingCapacity: true)
    hasIgnoredSync = false
  }

  /// Models a failed fsync on Linux: the pages are marked clean, so no later sync writes them.
  func abandonUnsyncedChanges() {
    divergedContent = afterCrash(.nothing).content
    unsynced = []
  }

  /// Returns a fully synced copy of the file.
  func copy() -> SimulatedInode {
    SimulatedInode(content, keepsPreviousSectors: keepsPreviousSectors)
  }

  func ignoreSync() { hasIgnoredSync = hasIgnoredSync || unsynced.contains(where: \.hasEffect) }

  private static func resize(_ content: inout [UInt8], to size: Int) {
    if size < content.count {
      content.removeLast(content.count - size)
    } else {
      content.append(contentsOf: repeatElement(0, count: size - content.count))
    }
  }

  // MARK: Losing power

  /// Simulates a power loss: each unsynced change is kept, lost or torn. The size that a write
  /// gives the file survives independently of its data.
  func losePower(
    _ tear: TornWriteOptions, _ random: inout SeededRandom, _ counts: inout FaultCounts
  ) {
    for change in undoAll() {
      switch change {
      case .resize(let size, let changesSize):
        if changesSize, random.chance(1, in: 2) { resize(to: size) }
      case .write(let offset, let bytes, let extendsFile):
        guard !bytes.isEmpty else { continue }
        if extendsFile, random.chance(1, in: 2) { resize(to: offset + bytes.count) }
        if !random.chance(tear.percent, in: 100) {
          write(bytes[...], at: offset)
        } else if random.chance(1, in: 4) {
          counts.add(.lostWrite)
        } else {
          self.tear(bytes, at: offset, withinSectors: tear.tearsWithinSectors, &random)
          counts.add(.tornWrite)
        }
      }
    }
    sync()
  }

  /// Returns the file as it would be after a power loss with this outcome.
  func afterCrash(_ outcome: CrashOutcome, _ random: inout SeededRandom) -> SimulatedInode {
    let file = SimulatedInode(content)
    (file.unsynced, file.divergedContent) = (unsynced, divergedContent)
    let isRandom = if case .seeded = outcome { true } else { false }
    for (index, change) in file.undoAll().enumerated()
    where outcome.keepsContent(index, of: unsynced.count) {
      switch change {
      case .resize(let size, _): if !isRandom || random.chance(1, in: 2) { file.resize(to: size) }
      case .write(let offset, let bytes, _) where isRandom:
        // Half of the writes are kept or lost whole. The rest are decided sector by sector.
        switch random.below(4) {
        case 0: file.write(bytes[...], at: offset)
        case 1: break
        case _: file.tear(bytes, at: offset, withinSectors: true, &random)
        }
      case .write(let offset, let bytes, _):
        file.writePartially(bytes, at: offset) { outcome.bytes(of: $1, inSector: $0) }
      }
    }
    return SimulatedInode(file.content, keepsPreviousSectors: keepsPreviousSectors)
  }

  private func afterCrash(_ outcome: CrashOutcome) -> SimulatedInode {
    var random = outcome.random
    return afterCrash(outcome, &random)
  }

  /// Reverts to the durable contents, and returns the unsynced changes, oldest first.
  private func undoAll() -> [RedoRecord] {
    var redo: [RedoRecord] = []
    while let change = unsynced.popLast() {
      let changesSize = change.oldSize != change.newSize
      if let range = change.written {
        redo.append(
          .write(offset: range.lowerBound, Array(content[range]), extendsFile: changesSize))
        content.replaceSubrange(range, with: change.oldBytes)
      } else {
        redo.append(.resize(change.newSize, changesSize: changesSize))
        content.append(contentsOf: change.oldBytes)
      }
      Self.resize(&content, to: change.oldSize)
    }
    if let divergedContent { content = divergedContent }
    divergedContent = nil
    return redo.reversed()
  }

  private func tear(
    _ bytes: [UInt8], at offset: Int, withinSectors: Bool, _ random: inout SeededRandom
  ) {
    writePartially(bytes, at: offset) { _, count in
      switch random.below(5) {
      case 0, 1: count
      case 2 where withinSectors: Int(random.below(UInt64(count)))
      case _: 0
      }
    }
  }

  /// Writes a prefix of each sector's share of `bytes`.
  /// - Parameter surviving: Returns the length of the prefix. Sectors are numbered from the start
  ///   of the write.
  private func writePartially(
    _ bytes: [UInt8], at offset: Int, surviving: (_ sector: Int, _ count: Int) -> Int
  ) {
    var start = 0
    while start < bytes.count {
      let sector = (offset + start) / Self.sector
      let end = min(bytes.count, (sector + 1) * Self.sector - offset)
      let count = surviving(sector - offset / Self.sector, end - start)
      write(bytes[start..<start + count], at: offset + start)
      start = end
    }
  }

  // MARK: Corruption

  /// Whether all of these bytes can be read.
  func canRead(_ range: Range<Int>) -> Bool {
    unreadable.isEmpty || !sectors(range).contains { unreadable.contains($0) }
  }

  /// Repairs the unreadable sectors that a write to `range` covers in full. Returns false if it
  /// covers one in part, which would need a read.
  func repairSectors(in range: Range<Int>) -> Bool {
    for sector in sectors(range) where unreadable.contains(sector) {
      let start = sector * Self.sector
      guard range.lowerBound <= start, start + Self.sector <= range.upperBound else { return false }
      unreadable.remove(sector)
    }
    return true
  }

  /// Corrupts a sector. Returns false if that would change nothing.
  package func corrupt(
    _ sectorIndex: Int, _ corruption: SectorCorruption, from other: Int,
    _ random: inout SeededRandom
  ) -> Bool {
    let range = sectorIndex * Self.sector..<min((sectorIndex + 1) * Self.sector, content.count)
    guard !range.isEmpty else { return false }
    let before = Array(content[range])
    var after = before
    switch corruption {
    case .unreadable: unreadable.insert(sectorIndex)
    case .rot:
      for _ in 0...random.below(8) {
        after[Int(random.below(UInt64(after.count)))] ^= 1 << UInt8(random.below(8))
      }
    case .misdirected:
      let source = content.dropFirst(other * Self.sector).prefix(after.count)
      after.replaceSubrange(..<source.count, with: source)
    case .stale:
      guard let old = previousContents[sectorIndex] else { return false }
      after = Array(old.prefix(after.count))
    }
    guard corruption == .unreadable || after != before else { return false }
    if after.count == before.count { content.replaceSubrange(range, with: after) }
    corruptSectors.insert(sectorIndex)
    return true
  }

  private func sectors(_ range: Range<Int>) -> Range<Int> {
    range.lowerBound / Self.sector..<(range.upperBound + Self.sector - 1) / Self.sector
  }

  private func savePreviousContents(_ range: Range<Int>) {
    for sectorIndex in sectors(range) {
      let bounds = sectorIndex * Self.sector..<min((sectorIndex + 1) * Self.sector, content.count)
      previousContents[sectorIndex] = Array(content[bounds])
      unreadable.remove(sectorIndex)
      // Treat a corrupt sector as repaired once its first byte is overwritten. This is enough
      // because each redundant copy of metadata starts at a sector boundary and is always written
      // in full.
      if range.contains(bounds.lowerBound) { corruptSectors.remove(sectorIndex) }
    }
  }
}
