import BinaryCodec
import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("A directory is formatted once")
struct FormatTests {
  @Test("an empty directory is unformatted, and opening it writes nothing")
  func unformatted() throws {
    let disk = LogFixtures.emptyDisk()
    guard case .unformatted = try WriteAheadLog.open(disk, renewal: LogFixtures.renewal) else {
      Issue.record("an empty directory has an identity")
      return
    }
    #expect(disk.steps == 0)
  }

  @Test("a formatted directory has the genesis entry, blank hard state and an identity")
  func genesis() throws {
    let recovery = try LogFixtures.recover(LogFixtures.formatted())
    #expect(recovery.slots == [.entry(LogFixtures.genesis)])
    #expect(recovery.ballot == .blank)
    #expect(recovery.identity == LogFixtures.identity)
  }

  @Test("a node that joins is formatted without a genesis and starts with an empty log")
  func joining() throws {
    let disk = LogFixtures.emptyDisk()
    try WriteAheadLog.format(disk, LogFixtures.identity, genesis: nil, LogFixtures.options)
    let (log, recovery) = try LogFixtures.open(disk)
    #expect(recovery.slots.isEmpty && log.last == .origin)
    try log.append([LogFixtures.genesis])
    try log.sync()
    #expect(try LogFixtures.recover(disk).entries == [LogFixtures.genesis])
  }

  @Test("formatting a joining node keeps unrelated files")
  func keepsUnrelatedFiles() throws {
    let disk = LogFixtures.emptyDisk()
    disk.setBytes("node.yaml", [1])
    try WriteAheadLog.format(disk, LogFixtures.identity, genesis: nil, LogFixtures.options)
    _ = try LogFixtures.open(disk)
    #expect(try disk.list("").contains("node.yaml"))
  }

  @Test("pitfall 69: a directory that holds data is never formatted again")
  func twice() throws {
    let disk = try LogFixtures.formatted()
    #expect(
      throws: LogError.alreadyFormatted(found: ["ballot", "identity", "snapshots", "wal"])
    ) {
      try WriteAheadLog.format(
        disk, LogFixtures.identity, genesis: LogFixtures.genesis, LogFixtures.options)
    }
    #expect(
      throws: LogError.alreadyFormatted(found: ["ballot", "identity", "snapshots", "wal"])
    ) {
      try WriteAheadLog.format(disk, LogFixtures.identity, genesis: nil, LogFixtures.options)
    }
    let foreign = LogFixtures.emptyDisk()
    foreign.setBytes("notes.txt", [1])
    #expect(throws: LogError.alreadyFormatted(found: ["notes.txt"])) {
      try WriteAheadLog.format(
        foreign, LogFixtures.identity, genesis: LogFixtures.genesis, LogFixtures.options)
    }
  }

  @Test("a crash while formatting leaves a directory that is formatted or can be")
  func crashes() throws {
    let totalSteps = try LogFixtures.formatted().steps
    for step in 1...totalSteps {
      for seed in UInt64(1)...20 {
        let disk = LogFixtures.emptyDisk()
        disk.crashStep = step
        try? WriteAheadLog.format(
          disk, LogFixtures.identity, genesis: LogFixtures.genesis, LogFixtures.options)
        var random = SeededRandom(seed: seed)
        let found = disk.afterCrash(&random)
        if case .unformatted = try WriteAheadLog.open(
          found, LogFixtures.options, renewal: LogFixtures.renewal)
        {
          try WriteAheadLog.format(
            found, LogFixtures.identity, genesis: LogFixtures.genesis, LogFixtures.options)
        }
        #expect(
          try LogFixtures.recover(found).slots == [.entry(LogFixtures.genesis)], "step \(step)")
      }
    }
  }

  @Test("data without an identity is a loss and refused, not an empty directory")
  func orphans() throws {
    let disk = try LogFixtures.formatted()
    try disk.remove("identity")
    #expect(
      throws: LogError.damaged(
        CorruptionReport(
          path: "identity", offset: 0,
          finding: "the file is missing, but the directory contains other node data"))
    ) { _ = try LogFixtures.open(disk) }
  }

  @Test("the identity survives any bit flip; corruption of both copies is an error")
  func corruptIdentity() throws {
    let disk = try LogFixtures.formatted()
    let bytes = disk.bytes("identity")
    for offset in bytes.indices where bytes[offset] != 0 || offset % 17 == 0 {
      let damaged = disk.copy()
      damaged.flip("identity", bit: offset * 8 + offset % 8)
      let recovery = try LogFixtures.open(damaged).recovery
      #expect(recovery.identity == LogFixtures.identity, "byte \(offset)")
      #expect(recovery.notes == [.copyRewritten(path: "identity", copy: offset / 4096)])
      #expect(damaged.bytes("identity") == bytes)
    }
    disk.corrupt("identity", sector: 0)
    disk.corrupt("identity", sector: 1)
    #expect(
      throws: LogError.damaged(
        CorruptionReport(path: "identity", offset: 0, finding: "both copies are corrupt"))
    ) { _ = try LogFixtures.open(disk) }
  }

  @Test("a truncated identity is whole as long as one copy is")
  func identityTruncation() throws {
    let disk = try LogFixtures.formatted()
    let bytes = disk.bytes("identity")
    for size in stride(from: 0, to: bytes.count, by: 11) {
      let damaged = disk.copy()
      damaged.setBytes("identity", Array(bytes[..<size]))
      if size < 4096 {
        #expect(throws: LogError.self) { _ = try LogFixtures.open(damaged) }
      } else {
        #expect(try LogFixtures.open(damaged).recovery.identity == LogFixtures.identity)
      }
    }
  }

  @Test("a directory of an older format is refused by its version, not read wrongly")
  func olderVersion() throws {
    let disk = try LogFixtures.formatted()
    var bytes = disk.bytes("identity")
    for start in [0, 4096] {
      bytes[start + 4] = 1
      var writer = ByteWriter()
      writer.write(Checksum.crc32c(bytes[start..<start + 4092]))
      bytes.replaceSubrange(start + 4092..<start + 4096, with: writer.bytes)
    }
    disk.setBytes("identity", bytes)
    #expect(
      throws: LogError.unsupportedVersion(path: "identity", found: 1, supported: 2)
    ) { _ = try LogFixtures.open(disk) }
  }
}
