import Determinism
import SimulatedStorage

// Reads and damages files without going through the log.
extension SimulatedDisk {
  /// A hash of all paths and contents, used to deduplicate disk states within one process.
  var fingerprint: Int {
    var hasher = Hasher()
    for path in names.keys.sorted() {
      hasher.combine(path)
      bytes(path).withUnsafeBytes { hasher.combine(bytes: $0) }
    }
    return hasher.finalize()
  }

  /// Sectors whose reads fail with EIO, by path.
  var unreadable: [String: Set<Int>] {
    get { Dictionary(uniqueKeysWithValues: files.map { ($0.path, $0.inode.unreadable) }) }
    set { for (path, inode) in files { inode.unreadable = newValue[path] ?? [] } }
  }

  func bytes(_ path: String) -> [UInt8] { inode(path)?.content ?? [] }

  func flip(_ path: String, bit: Int) {
    var content = bytes(path)
    content[bit / 8] ^= 1 << UInt8(bit % 8)
    setBytes(path, content)
  }

  /// Overwrites one sector with random bytes.
  func corrupt(_ path: String, sector: Int, seed: UInt64 = 1) {
    var random = SeededRandom(seed: seed)
    var content = bytes(path)
    for i in sector * 4096..<min(content.count, (sector + 1) * 4096) {
      content[i] = UInt8(truncatingIfNeeded: random.next())
    }
    setBytes(path, content)
  }
}
