import BinaryCodec
import Determinism
import Faults
import SimulatedStorage
import SimulatedWorld
import TestTraits
import Testing
import WriteAheadLog

@Suite("The simulated disk")
struct SimulatedDiskTests {
  private func bytes(_ byte: UInt8, _ count: Int) -> Bytes {
    Array(repeating: byte, count: count)[...]
  }

  private func content(_ disk: SimulatedDisk, _ path: String) throws -> [UInt8] {
    let file = try disk.open(path)
    return try file.read(try file.size(), at: 0)
  }

  @Test("what was synced survives every loss of power, whatever was written over it since")
  func synced() throws {
    for seed in 0..<50 as Range<UInt64> {
      let disk = SimulatedDisk()
      let file = try disk.create("a")
      try file.write(bytes(1, 20_000), at: 0)
      try file.sync()
      try disk.syncDirectory("")
      try file.write(bytes(2, 8192), at: 4096)
      var random = SeededRandom(seed: seed)
      disk.restart(afterPowerLoss: &random)
      let found = try content(disk, "a")
      #expect(found.count == 20_000)
      #expect(found[..<4096].allSatisfy { $0 == 1 } && found[12_288...].allSatisfy { $0 == 1 })
      #expect(found.allSatisfy { $0 == 1 || $0 == 2 })
    }
  }

  @Test("after power loss an unsynced write is complete, torn or lost")
  func unsynced() throws {
    var counts: Set<Int> = []
    for seed in 0..<200 as Range<UInt64> {
      let disk = SimulatedDisk()
      let file = try disk.create("a")
      try file.write(bytes(1, 8192), at: 0)
      try file.sync()
      try disk.syncDirectory("")
      try file.write(bytes(2, 8192), at: 0)
      var random = SeededRandom(seed: seed)
      disk.restart(afterPowerLoss: &random)
      counts.insert(try content(disk, "a").filter { $0 == 2 }.count)
    }
    #expect(counts.contains(0) && counts.contains(4096) && counts.contains(8192))
    #expect(counts.contains { $0 % 4096 != 0 }, "no sector was ever torn")
  }

  @Test("a name is durable once its directory is synced, not before")
  func names() throws {
    var survivals: Set<Bool> = []
    for seed in 0..<40 as Range<UInt64> {
      let disk = SimulatedDisk()
      _ = try disk.create("old")
      try disk.syncDirectory("")
      try disk.rename("old", to: "new")
      var random = SeededRandom(seed: seed)
      disk.restart(afterPowerLoss: &random)
      let names = try disk.list("")
      #expect(names == ["old"] || names == ["new"])
      survivals.insert(names == ["new"])
    }
    #expect(survivals.count == 2)
  }

  @Test("a process crash loses no written data")
  func kill() throws {
    let disk = SimulatedDisk()
    let file = try disk.create("a")
    try file.write(bytes(3, 100), at: 0)
    disk.crash()
    #expect(throws: FileSystemError.self) { try file.sync() }
    disk.restart()
    #expect(try content(disk, "a") == Array(bytes(3, 100)))
  }

  @Test("a machine dies in the middle of a call, and every later call fails")
  func crashDuringCall() throws {
    let disk = SimulatedDisk()
    let file = try disk.create("a")
    disk.crash(after: 1)
    try file.write(bytes(1, 10), at: 0)
    #expect(throws: FileSystemError.self) { try file.sync() }
    #expect(disk.isDown)
    #expect(throws: FileSystemError.self) { _ = try disk.open("a") }
  }

  @Test("a full disk rejects growth but allows overwrites")
  func full() throws {
    let disk = SimulatedDisk()
    let file = try disk.create("a")
    try file.allocate(8192)
    disk.capacity = disk.used
    try file.write(bytes(1, 8192), at: 0)
    #expect(throws: FileSystemError.noSpace(path: "a")) { try file.write(bytes(1, 1), at: 8192) }
    #expect(try disk.freeSpace() == 0)
    disk.capacity = .max
    try file.write(bytes(1, 1), at: 8192)
  }

  @Test("each kind of corruption affects one sector, and a rewrite repairs it")
  func corruption() throws {
    let disk = SimulatedDisk(TornWriteOptions(), keepsPreviousSectors: true)
    let file = try disk.create("a")
    try file.write(bytes(1, 12_288), at: 0)
    try file.write(bytes(2, 4096), at: 4096)
    try file.write(bytes(3, 4096), at: 8192)
    let inode = try #require(disk.inode("a"))
    var random = SeededRandom(seed: 1)
    #expect(inode.corrupt(1, .stale, from: 0, &random))
    #expect(try file.read(4096, at: 4096) == Array(bytes(1, 4096)), "what stood there before")
    #expect(inode.corrupt(1, .misdirected, from: 2, &random))
    #expect(try file.read(4096, at: 4096) == Array(bytes(3, 4096)), "what was meant for another")
    #expect(inode.corrupt(2, .rot, from: 0, &random))
    #expect(try file.read(4096, at: 8192) != Array(bytes(3, 4096)))
    #expect(inode.corrupt(0, .unreadable, from: 0, &random))
    #expect(throws: FileSystemError.io(path: "a", operation: "pread", code: 5)) {
      try file.read(1, at: 4095)
    }
    #expect(try file.read(1, at: 4096) == [3])
    #expect(inode.corruptSectors == [0, 1, 2])
    try file.write(bytes(9, 4096), at: 0)
    #expect(try file.read(4096, at: 0) == Array(bytes(9, 4096)))
    #expect(inode.corruptSectors == [1, 2])
  }

  @Test("an ignored sync loses data on power loss unless a real sync follows")
  func ignoredSync() throws {
    for syncsBeforePowerLoss in [true, false] {
      let disk = SimulatedDisk(TornWriteOptions(percent: 100, tearsWithinSectors: false))
      let file = try disk.create("a")
      try file.write(bytes(1, 4096), at: 0)
      try file.sync()
      try disk.syncDirectory("")
      disk.ignoresSyncs = true
      try file.write(bytes(2, 4096), at: 0)
      try file.sync()
      #expect(disk.hasIgnoredSync)
      disk.ignoresSyncs = false
      if syncsBeforePowerLoss { try file.sync() }
      #expect(disk.hasIgnoredSync != syncsBeforePowerLoss)
      var lostWrites = 0
      for seed in 0..<20 as Range<UInt64> where !syncsBeforePowerLoss || seed == 0 {
        var random = SeededRandom(seed: seed)
        disk.restart(afterPowerLoss: &random)
        if try content(disk, "a") != Array(bytes(2, 4096)) { lostWrites += 1 }
        try file.write(bytes(1, 4096), at: 0)
        try file.sync()
        disk.ignoresSyncs = true
        try file.write(bytes(2, 4096), at: 0)
        try file.sync()
        disk.ignoresSyncs = false
      }
      #expect((lostWrites == 0) == syncsBeforePowerLoss)
    }
  }

  @Test("an injected write error occurs once")
  func failingWrite() throws {
    let disk = SimulatedDisk()
    let file = try disk.create("a")
    disk.failsNextWrite = true
    #expect(throws: FileSystemError.self) { try file.write(bytes(1, 10), at: 0) }
    try file.write(bytes(1, 10), at: 0)
    #expect(disk.counts[.writeError] == 1)
  }

  @Test(
    "pitfall 52: synced data survives a crash at any step followed by power loss",
    .optimized)
  func doubleCrash() {
    #expect(DoubleCrashSearch.search() == nil)
  }
}
