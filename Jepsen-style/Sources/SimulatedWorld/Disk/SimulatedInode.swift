internal import BinaryCodec
internal import Determinism
internal import Faults

/// A simulated file's contents, with an undo log of unsynced changes.
///
/// `content` is what a read would return. A power loss undoes all unsynced changes, then reapplies
/// a random part of them.
final class SimulatedInode {
  private enum UndoRecord {
    /// The bytes that a write replaced.
    case overwritten(offset: Int, [UInt8])
    /// The previous size, and the bytes removed if the file shrank.
    case resized(from: Int, cut: [UInt8])
  }
  private enum RedoRecord {
    case write(offset: Int, [UInt8])
    case resize(Int)
  }

  static let sector = 4096

  private(set) var content: [UInt8] = []
  /// The number of open handles.
  var openCount = 0
  private var unsynced: [UndoRecord] = []
  /// Whether a sync reported success without persisting pending changes.
  private(set) var hasIgnoredSync = false
  /// Sectors that were corrupted, including the unreadable ones.
  private(set) var corruptSectors: Set<Int> = []
  private var unreadable: Set<Int> = []
  /// Each sector's contents before its last write, used to simulate lost writes.
  private var previousContents: [Int: [UInt8]] = [:]
  private let keepsPreviousSectors: Bool

  init(keepsPreviousSectors: Bool) { self.keepsPreviousSectors = keepsPreviousSectors }

  func write(_ bytes: Bytes, at offset: Int) {
    guard !bytes.isEmpty else { return }
    let end = offset + bytes.count
    if end > content.count { resize(to: end) }
    if keepsPreviousSectors { savePreviousContents(offset..<end) }
    unsynced.append(.overwritten(offset: offset, Array(content[offset..<end])))
    content.replaceSubrange(offset..<end, with: bytes)
  }

  func resize(to size: Int) {
    let old = content.count
    guard size != old else { return }
    if size < old {
      unsynced.append(.resized(from: old, cut: Array(content[size...])))
      content.removeLast(old - size)
    } else {
      unsynced.append(.resized(from: old, cut: []))
      content.append(contentsOf: repeatElement(0, count: size - old))
    }
  }

  func sync() {
    unsynced.removeAll(keepingCapacity: true)
    hasIgnoredSync = false
  }

  /// Returns a fully synced copy of the file.
  func copy() -> SimulatedInode {
    let copy = SimulatedInode(keepsPreviousSectors: keepsPreviousSectors)
    copy.content = content
    return copy
  }

  func ignoreSync() { hasIgnoredSync = hasIgnoredSync || !unsynced.isEmpty }

  // MARK: Losing power

  /// Simulates a power loss: each unsynced change is kept, lost or torn.
  func losePower(
    _ tear: TornWriteOptions, _ random: inout SeededRandom, _ counts: inout FaultCounts
  ) {
    for change in undoAll().reversed() {
      switch change {
      case .resize(let size): if random.chance(1, in: 2) { resize(to: size) }
      case .write(let offset, let bytes):
        guard random.chance(tear.percent, in: 100) else {
          write(bytes[...], at: offset)
          continue
        }
        if random.chance(1, in: 4) {
          counts.add(.lostWrite)
        } else {
          self.tear(offset, bytes, tear, &random)
          counts.add(.tornWrite)
        }
      }
    }
    sync()
  }

  private func undoAll() -> [RedoRecord] {
    var redo: [RedoRecord] = []
    while let change = unsynced.popLast() {
      switch change {
      case .overwritten(let offset, let old):
        redo.append(.write(offset: offset, Array(content[offset..<offset + old.count])))
        content.replaceSubrange(offset..<offset + old.count, with: old)
      case .resized(let old, let cut):
        redo.append(.resize(content.count))
        if old < content.count {
          content.removeLast(content.count - old)
        } else {
          content.append(contentsOf: cut)
        }
      }
    }
    return redo
  }

  private func tear(
    _ offset: Int, _ bytes: [UInt8], _ tear: TornWriteOptions, _ random: inout SeededRandom
  ) {
    var start = 0
    while start < bytes.count {
      let boundary = ((offset + start) / Self.sector + 1) * Self.sector - offset
      let end = min(bytes.count, boundary)
      switch random.below(5) {
      case 0, 1: write(bytes[start..<end], at: offset + start)
      case 2 where tear.tearsWithinSectors:
        let torn = start + Int(random.below(UInt64(end - start)))
        write(bytes[start..<torn], at: offset + start)
      case _: break
      }
      start = end
    }
  }

  // MARK: Corruption

  /// Whether all of these bytes can be read.
  func canRead(_ range: Range<Int>) -> Bool {
    unreadable.isEmpty || !sectors(range).contains { unreadable.contains($0) }
  }

  /// Corrupts a sector. Returns false if that would change nothing.
  func corrupt(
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

/// Controls how a power loss damages unsynced writes.
struct TornWriteOptions {
  /// The percentage of unsynced writes that are lost or torn.
  var percent: UInt64 = 80
  /// Whether a write can also be torn in the middle of a sector.
  var tearsWithinSectors = true
}
