import Determinism

/// A file's contents, including the unsynced changes that a crash may lose.
final class Inode {
  enum Change {
    case write(offset: Int, bytes: [UInt8])
    case resize(Int)
  }

  private(set) var content: [UInt8] = []
  var openCount = 0
  private var durable: [UInt8] = []
  private var unsynced: [Change] = []

  init(_ content: [UInt8] = []) {
    self.content = content
    durable = content
  }

  var isSynced: Bool { unsynced.isEmpty }

  func apply(_ change: Change) {
    Self.apply(change, to: &content)
    unsynced.append(change)
  }

  func sync() {
    for change in unsynced { Self.apply(change, to: &durable) }
    unsynced = []
  }

  /// Models a failed fsync on Linux: the pages are marked clean, so no later sync writes them.
  func failSync() { unsynced = [] }

  /// Returns the file after a power failure. `outcome` selects which unsynced changes survive.
  func afterCrash(_ outcome: CrashOutcome, _ random: inout SeededRandom) -> Inode {
    if case .seeded = outcome { return afterCrash(&random) }
    var kept = durable
    for (index, change) in unsynced.enumerated() {
      let isKept = outcome.keepsContent(index, of: unsynced.count)
      switch change {
      case .resize: if isKept { Self.apply(change, to: &kept) }
      case .write(let offset, let bytes):
        if isKept { Self.write(bytes, at: offset, as: outcome, to: &kept) }
      }
    }
    return Inode(kept)
  }

  private static func write(
    _ bytes: [UInt8], at offset: Int, as outcome: CrashOutcome, to kept: inout [UInt8]
  ) {
    var start = 0
    while start < bytes.count {
      let sector = (offset + start) / 4096
      let end = min(bytes.count, sector * 4096 + 4096 - offset)
      let survivingBytes = outcome.bytes(of: end - start, inSector: sector - offset / 4096)
      apply(
        .write(offset: offset + start, bytes: Array(bytes[start..<start + survivingBytes])),
        to: &kept)
      start = end
    }
  }

  func afterCrash(_ random: inout SeededRandom) -> Inode {
    var kept = durable
    // Half of the writes are kept or lost whole. The rest are decided sector by sector.
    for change in unsynced {
      switch change {
      case .resize:
        if random.chance(1, in: 2) { Self.apply(change, to: &kept) }
      case .write(let offset, let bytes):
        switch random.below(4) {
        case 0: Self.apply(change, to: &kept)
        case 1: break
        default: Self.tear(offset, bytes, &kept, &random)
        }
      }
    }
    return Inode(kept)
  }

  private static func tear(
    _ offset: Int, _ bytes: [UInt8], _ kept: inout [UInt8], _ random: inout SeededRandom
  ) {
    var start = 0
    while start < bytes.count {
      let end = min(bytes.count, (offset + start) / 4096 * 4096 + 4096 - offset)
      switch random.below(5) {
      case 0, 1: apply(.write(offset: offset + start, bytes: Array(bytes[start..<end])), to: &kept)
      case 2:
        let torn = start + Int(random.below(UInt64(end - start)))
        apply(.write(offset: offset + start, bytes: Array(bytes[start..<torn])), to: &kept)
      default: break
      }
      start = end
    }
  }

  private static func apply(_ change: Change, to content: inout [UInt8]) {
    switch change {
    case .write(let offset, let bytes):
      guard !bytes.isEmpty else { return }
      let end = offset + bytes.count
      if content.count < end {
        content.append(contentsOf: repeatElement(0, count: end - content.count))
      }
      content.replaceSubrange(offset..<end, with: bytes)
    case .resize(let size):
      if size < content.count {
        content.removeLast(content.count - size)
      } else {
        content.append(contentsOf: repeatElement(0, count: size - content.count))
      }
    }
  }
}
