import Determinism
import Glibc
import PosixStorage
import TestTraits
import Testing
import WriteAheadLog

@Suite("Direct I/O writes", .serialized, .realTime)
struct DirectIOTests {
  private static let sector = 4096

  @Test("written data bypasses the page cache and reads back", .enabled(if: isOnDisk, inMemory))
  func bypassesPageCache() throws {
    try TemporaryDirectory.use { root in
      let size = 1 << 20
      let file = try PosixFileSystem(root: root).create("a")
      try file.allocate(size)
      try file.sync()
      let bytes = Self.bytes(size / 2, 1)
      try file.writeThrough(bytes[...], at: 0)
      try file.sync()
      let cached = try #require(Self.cachedPages("\(root)/a", size))
      #expect(!cached.contains(true))
      #expect(try file.read(size / 2, at: 0) == bytes)
    }
  }

  @Test("file system support for direct I/O is detected", .enabled(if: isOnDisk, inMemory))
  func supportDetection() throws {
    try TemporaryDirectory.use { root in
      let files = PosixFileSystem(root: root)
      #expect(!files.passesPageCache("a"))
      _ = try files.create("a")
      #expect(files.passesPageCache("a"))
    }
    #expect(!PosixFileSystem(root: "/proc/self").passesPageCache("status"))
  }

  // As in the log, each write starts inside the previous write's last sector.
  @Test(
    "an unaligned write preserves the earlier bytes of its first sector", arguments: [64, 4095])
  func unalignedStart(offset: Int) throws {
    try TemporaryDirectory.use { root in
      let files = PosixFileSystem(root: root)
      var file = try files.create("a")
      try file.allocate(32 * Self.sector)
      var expected = [UInt8](repeating: 0, count: 32 * Self.sector)
      for index in 1..<30 {
        let start = (index - 1) * Self.sector + offset
        let end = (index + 1) * Self.sector
        let bytes = Self.bytes(end - start, index)
        // Reopening forces the partial first sector to be read from disk.
        if index.isMultiple(of: 7) { file = try files.open("a") }
        try file.writeThrough(bytes[...], at: start)
        expected.replaceSubrange(start..<end, with: bytes)
        #expect(try file.read(expected.count, at: 0) == expected)
      }
      #expect(try files.open("a").read(expected.count, at: 0) == expected)
    }
  }

  @Test("a write larger than the buffer is split", arguments: [0, 64])
  func largeWrite(offset: Int) throws {
    try TemporaryDirectory.use { root in
      let size = (5 << 20) / 2 + Self.sector
      let file = try PosixFileSystem(root: root).create("a")
      try file.write(Self.bytes(Self.sector, 1)[...], at: 0)
      let bytes = Self.bytes(size - offset, 2)
      try file.writeThrough(bytes[...], at: offset)
      #expect(try file.read(size, at: 0) == Self.bytes(Self.sector, 1).prefix(offset) + bytes)
    }
  }

  @Test("a write with an unaligned end, or past the end of file, is buffered")
  func bufferedFallback() throws {
    try TemporaryDirectory.use { root in
      let file = try PosixFileSystem(root: root).create("a")
      try file.writeThrough(Self.bytes(Self.sector + 1, 1)[...], at: 0)
      try file.writeThrough(Self.bytes(100, 2)[...], at: 2 * Self.sector - 100)
      try file.writeThrough([], at: 7 * Self.sector)
      let gap = [UInt8](repeating: 0, count: Self.sector - 101)
      let expected = Self.bytes(Self.sector + 1, 1) + gap + Self.bytes(100, 2)
      #expect(try file.read(99 * Self.sector, at: 0) == expected)
    }
  }

  @Test("the file may be truncated or zeroed between writes")
  func afterResize() throws {
    try TemporaryDirectory.use { root in
      let file = try PosixFileSystem(root: root).create("a")
      for resize in [file.truncate, file.allocate] {
        try file.writeThrough(Self.bytes(2 * Self.sector, 1)[...], at: 0)
        try resize(Self.sector + 64)
        try resize(2 * Self.sector)
        let bytes = Self.bytes(Self.sector - 128, 2)
        try file.writeThrough(bytes[...], at: Self.sector + 128)
        #expect(try file.read(Self.sector, at: Self.sector).suffix(Self.sector - 128) == bytes)
        #expect(try file.read(64, at: Self.sector + 64) == [UInt8](repeating: 0, count: 64))
      }
    }
  }

  @Test(
    "direct and buffered writes can be interleaved", arguments: 0..<TestLength.choose(10, long: 40))
  func mixed(seed: UInt64) throws {
    try TemporaryDirectory.use { root in
      var random = SeededRandom(seed: seed)
      let size = 24 * Self.sector
      let file = try PosixFileSystem(root: root).create("a")
      try file.allocate(size)
      var expected = [UInt8](repeating: 0, count: size)
      let pattern = Self.bytes(size + 60, Int(seed))
      for iteration in 0..<60 {
        let end = Int(random.below(24) + 1) * Self.sector
        // Writes often overlap earlier ones, like a retry after ENOSPC.
        let start = Int(random.below(UInt64(end)))
        let bytes = Array(pattern[iteration..<iteration + end - start])
        if random.chance(1, in: 4) {
          try file.write(bytes.dropLast(), at: start)
          expected.replaceSubrange(start..<end - 1, with: bytes.dropLast())
        } else {
          try file.writeThrough(bytes[...], at: start)
          expected.replaceSubrange(start..<end, with: bytes)
        }
      }
      #expect(try file.read(size, at: 0) == expected)
    }
  }

  @Test("the direct descriptor survives a rename and is closed with the file")
  func descriptors() throws {
    try TemporaryDirectory.use { root in
      let files = PosixFileSystem(root: root)
      try {
        let file = try files.create("a")
        try files.rename("a", to: "b")
        try file.writeThrough(Self.bytes(Self.sector, 1)[...], at: 0)
        #expect(OpenFiles.descriptorCount(of: "\(root)/b") >= 1)
        #expect(try file.read(Self.sector, at: 0) == Self.bytes(Self.sector, 1))
      }()
      #expect(OpenFiles.descriptorCount(of: "\(root)/b") == 0)
    }
  }

  @Test("writes succeed on a file system without direct I/O")
  func tmpfs() throws {
    // tmpfs accepts and ignores O_DIRECT since Linux 6.6; earlier versions reject it.
    let root = "/dev/shm/quoin-storage-\(getpid())"
    let files = PosixFileSystem(root: root)
    try files.makeRoot()
    defer { TemporaryDirectory.remove(root) }
    let file = try files.create("a")
    let bytes = Self.bytes(2 * Self.sector - 64, 3)
    try file.write(Self.bytes(64, 4)[...], at: 0)
    try file.writeThrough(bytes[...], at: 64)
    #expect(try file.read(2 * Self.sector, at: 0) == Self.bytes(64, 4) + bytes)
  }

  private static func bytes(_ count: Int, _ seed: Int) -> [UInt8] {
    (0..<count).map { UInt8(truncatingIfNeeded: ($0 / 61) &* 31 &+ $0 &+ seed &* 101) }
  }

  /// Whether each page of the file is in the page cache, mincore(2).
  private static func cachedPages(_ path: String, _ size: Int) -> [Bool]? {
    let descriptor = Glibc.open(path, O_RDONLY)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    guard let map = mmap(nil, size, PROT_READ, MAP_SHARED, descriptor, 0), map != MAP_FAILED else {
      return nil
    }
    defer { munmap(map, size) }
    var pages = [UInt8](repeating: 0, count: size / 4096)
    return mincore(map, size, &pages) == 0 ? pages.map { $0 & 1 == 1 } : nil
  }

  /// File systems without a device have major number 0.
  private static var isOnDisk: Bool {
    var status = stat()
    return stat("/tmp", &status) == 0 && status.st_dev >> 8 & 0xfff != 0
  }

  private static let inMemory: Comment =
    "/tmp is in memory, or on other files: on no disk of its own"
}
