import BinaryCodec
import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import RaftCore
@testable import Replica
@testable import WriteAheadLog

@Suite("Files that a running log loses")
struct LostFilesTests {
  @Test(
    "deleted files are written again before a write or a vote completes",
    arguments: [
      "wal/1.log", "wal/3.log", "wal", "snapshots", "snapshots/", "ballot", "identity", "*",
    ])
  func deleted(pattern: String) throws {
    var node = try RunningLog()
    node.delete(pattern)
    let vote = HardState(term: Term(2), vote: NodeID(3))
    let results = node.run(.checkFiles, .job(.hardState(vote)), node.append())
    #expect(results == ["lost", "rewritten", "saved", "synced"])
    try node.expectAllDataAfterPowerLoss(hardState: vote)
    #expect(node.run(.checkFiles).isEmpty)
  }

  @Test("entries that went to a deleted segment are kept, also across new segments")
  func writtenUnnoticed() throws {
    var node = try RunningLog()
    node.delete("*")
    for _ in 0..<20 { _ = node.run(node.append()) }
    #expect(node.executor.failure == nil)
    try node.expectAllDataAfterPowerLoss()
  }

  @Test("empty files in the place of the log's are replaced")
  func rotated() throws {
    var node = try RunningLog()
    for (path, _) in node.disk.files { node.disk.setBytes(path, []) }
    #expect(node.run(.checkFiles) == ["lost", "rewritten"])
    for _ in 0..<20 { _ = node.run(node.append()) }
    try node.expectAllDataAfterPowerLoss()
  }

  @Test("so is an intact copy, which would miss all later writes")
  func replacedByCopy() throws {
    var node = try RunningLog()
    let path = try #require(node.log.segments.last).path
    node.disk.setBytes(path, try #require(node.disk.inode(path)).content)
    #expect(node.run(.checkFiles, node.append()) == ["lost", "rewritten", "synced"])
    try node.expectAllDataAfterPowerLoss()
  }

  @Test("a check writes nothing, and replaces spare files without a report")
  func nothingLost() throws {
    var node = try RunningLog()
    let steps = node.disk.steps
    #expect(node.run(.checkFiles).isEmpty)
    #expect(node.disk.steps == steps)
    node.delete("wal/spare")
    node.delete("reserve")
    #expect(node.run(.checkFiles).isEmpty)
    let job = node.executor.nextSpareJob()
    #expect(job != nil)
    #expect(node.disk.inode("reserve") != nil)
  }

  @Test("an empty snapshot directory is created again")
  func emptyDirectory() throws {
    var node = try RunningLog()
    node.log.snapshots = []
    node.delete("snapshots")
    #expect(node.run(.checkFiles) == ["lost", "rewritten"])
    #expect(try RunningLog.open(node.disk.afterCrash(.nothing)) != nil)
  }

  @Test("a snapshot that the node has condemned stays condemned")
  func condemned() throws {
    var node = try RunningLog()
    try SnapshotReader.condemn(node.disk, from: .zero)
    #expect(node.run(.checkFiles).isEmpty)
  }

  @Test("files that vanish again at any step of the rewrite are written again")
  func deletedAgain() throws {
    for steps in 1...8 {
      var node = try RunningLog()
      node.delete("*")
      _ = node.executor.perform([.checkFiles])
      for _ in 0..<steps { _ = node.executor.perform([]) }
      node.delete("*")
      #expect(node.run(.checkFiles).last == "rewritten")
      try node.expectAllDataAfterPowerLoss()
    }
  }

  @Test("a full disk delays the rewrite and every write, and loses nothing")
  func fullDisk() throws {
    var node = try RunningLog()
    node.delete("*")
    node.disk.capacity = 1 << 14
    #expect(node.run(.checkFiles, node.append()) == ["lost", "delayed"])
    node.disk.capacity = .max
    #expect(node.run(.checkFiles) == ["rewritten", "synced"])
    try node.expectAllDataAfterPowerLoss()
  }

  @Test("a vote that meets a truncated file on a full disk waits, and does not stop the node")
  func voteOnFullDisk() throws {
    var node = try RunningLog()
    node.disk.truncate("ballot")
    node.disk.capacity = node.disk.used
    let results = node.run(.job(.hardState(HardState(term: Term(2), vote: NodeID(3)))))
    #expect(node.executor.failure == nil && results.first == "lost" && !results.contains("saved"))
  }

  @Test("the rewrite takes the space of the reserve")
  func reserve() throws {
    var node = try RunningLog()
    node.delete("wal/1.log")
    node.disk.capacity = node.disk.used
    #expect(node.run(.checkFiles) == ["lost", "rewritten"])
  }

  @Test("nothing is written beside another node's files", arguments: ["identity", "wal/1.log"])
  func otherData(path: String) throws {
    var node = try RunningLog()
    let other = try RunningLog(node: 2)
    node.delete("*")
    node.disk.setBytes(path, try #require(other.disk.inode(path)).content)
    let steps = node.disk.steps
    #expect(node.run(.checkFiles, node.append()).isEmpty)
    guard case .foreign? = node.executor.failure else {
      Issue.record("the failure is \(String(describing: node.executor.failure))")
      return
    }
    #expect(node.disk.steps == steps)
  }

  @Test(
    "an older copy that overwrites a segment in place is noticed, also after later writes",
    arguments: [false, true])
  func olderCopy(wasChecked: Bool) throws {
    var node = try RunningLog()
    let path = try #require(node.log.segments.last).path
    let old = try #require(node.disk.inode(path)).content
    #expect(node.run(.checkFiles).isEmpty && node.run(node.append()) == ["synced"])
    if wasChecked { #expect(node.run(.checkFiles).isEmpty) }
    try #require(node.log.segments.last?.path == path)
    try node.disk.open(path).write(old[...], at: 0)
    _ = node.run(node.append())
    #expect(node.run(.checkFiles) == ["lost", "state needed"])
  }

  @Test("so is one that overwrites a segment to which this process has written nothing")
  func olderCopyAfterStart() throws {
    var node = try RunningLog()
    let path = try #require(node.log.segments.last).path
    let old = try #require(node.disk.inode(path)).content
    _ = node.run(node.append())
    let disk = node.disk.afterCrash(.nothing)
    var keeper = LogFileKeeper(try #require(try RunningLog.open(disk)).log, directory: nil)
    try disk.open(path).write(old[...], at: 0)
    try keeper.check()
    #expect(keeper.loss?.path == path && keeper.needsState)
  }

  @Test("a deleted older snapshot is given up if there is no space for it")
  func olderSnapshot() throws {
    var node = try RunningLog()
    let older = try #require(node.log.snapshots.first).path
    var writer = try SnapshotWriter(node.disk, RunningLog.snapshot(at: 5))
    try writer.append([1, 2, 3])
    _ = node.run(.adopt(try writer.finish(), then: .timePassed))
    node.log.spares.releaseAllSpace()
    node.delete(older)
    node.disk.capacity = node.disk.used + 200
    #expect(node.run(.checkFiles).last == "rewritten" && node.log.snapshots.count == 1)
  }

  @Test(
    "a truncated file blocks all writes until the state arrives",
    arguments: ["wal/1.log", "wal/3.log", "snapshots/snapshot-3-1"])
  func truncated(path: String) throws {
    var node = try RunningLog()
    node.disk.truncate(path)
    #expect(node.run(.checkFiles, node.append()) == ["lost", "state needed"])
    #expect(node.run(.checkFiles) == ["state needed"])
  }

  @Test(
    "without the entries in memory, only a truncated snapshot can be replaced",
    arguments: ["snapshots/snapshot-3-1", "wal/3.log"])
  func unloadedLog(path: String) throws {
    let node = try RunningLog()
    var keeper = LogFileKeeper(node.log, directory: nil)
    node.disk.truncate(path)
    node.delete("wal/1.log")
    try keeper.check()
    let isReplaced = try keeper.replaceLog(by: RunningLog.snapshot(at: 3), nil) {
      writer throws(LogError) in try writer.append([1, 2, 3])
    }
    while try keeper.rewriteNext(hardState: nil) {}
    #expect(isReplaced == path.hasPrefix("snapshots") && (keeper.loss == nil) == isReplaced)
    if isReplaced { try node.expectAllDataAfterPowerLoss() }
  }

  @Test(
    "a crash during the rewrite never leaves a node that opens as itself with less data",
    arguments: [false, true])
  func crash(fromMemory: Bool) throws {
    for steps in 0... {
      let node = try RunningLog()
      var keeper = LogFileKeeper(node.log, directory: nil)
      if fromMemory { node.disk.truncate("wal/3.log") } else { node.delete("wal/") }
      node.disk.crash(after: steps)
      try keeper.check()
      _ = try keeper.replaceLog(by: RunningLog.snapshot(at: 3), (4...20).map(RunningLog.entry)) {
        writer throws(LogError) in try writer.append([1, 2, 3])
      }
      while try keeper.rewriteNext(hardState: nil) {}
      guard node.disk.isDown else { return try node.expectAllDataAfterPowerLoss() }
      for outcome in [CrashOutcome.nothing, .everything, .names, .contents] {
        guard let (log, recovery) = try? RunningLog.open(node.disk.afterCrash(outcome)),
          log.identity == node.log.identity
        else { continue }
        #expect(log.last.index == LogIndex(20) && recovery.ballot == RunningLog.vote, "\(steps)")
      }
    }
  }
}
