import Backups
import BinaryCodec
import SimulatedStorage
import Testing
import WriteAheadLog

@Suite("A backup directory is restorable, or reported as failing")
struct BackupSchedulerTests {
  enum BackupDamage: CaseIterable {
    case snapshot, middleLog, lastLog, everything
    case truncatedSnapshot, truncatedLog, corruptSnapshot, corruptLog, swappedLog
  }

  private func inject(_ loss: BackupDamage, into node: BackedUpNode) throws {
    let disk = node.disk
    let (snapshot, logs) = (disk.names(".snapshot")[0], disk.names(".log"))
    switch loss {
    case .snapshot: try disk.remove(snapshot)
    case .middleLog: try disk.remove(logs[1])
    case .lastLog: try disk.remove(logs[2])
    case .everything: for name in disk.names() { try disk.remove(name) }
    case .truncatedSnapshot: try disk.open(snapshot).truncate(to: 140)
    case .truncatedLog: try disk.open(logs[1]).truncate(to: 0)
    case .corruptSnapshot, .corruptLog:
      let file = try disk.open(loss == .corruptLog ? logs[1] : snapshot)
      // Where the first chunk's frame begins, after the header and the chunk's lengths.
      var prefix = ByteReader(try file.read(4, at: 8))
      let header = try prefix.readUInt32()
      try file.write([0x55, 0xaa, 0x55], at: Int(header) + 16 + 12)
    case .swappedLog:
      let other = try disk.open(logs[0])
      try disk.open(logs[1]).write(try other.read(try other.size(), at: 0)[...], at: 0)
    }
    try #require(!node.isRestorable)
  }

  @Test(
    "a loss is reported until a new snapshot is written, when idle too",
    arguments: BackupDamage.allCases)
  func loss(_ loss: BackupDamage) throws {
    var node = BackedUpNode()
    node.run(4)
    #expect(node.isWorking)
    try inject(loss, into: node)
    node.disk.capacity = node.disk.used
    node.run(2, writes: 0)
    #expect(node.scheduler.failure != nil)
    node.disk.capacity = .max
    for _ in 0..<8 {
      node.run(writes: 0)
      #expect(node.isRestorable == (node.scheduler.failure == nil))
    }
    #expect(node.isRestorable)
  }

  @Test("a loss while the node was down is repaired", arguments: BackupDamage.allCases)
  func lossWhileDown(_ loss: BackupDamage) throws {
    var node = BackedUpNode()
    node.run(4)
    try inject(loss, into: node)
    node.restart()
    node.run(2)
    #expect(node.isWorking && node.rollback == nil)
  }

  @Test("a restart on an intact directory writes no snapshot")
  func restart() {
    var node = BackedUpNode()
    node.run(3)
    node.write()
    node.step(.stop)
    #expect(node.scheduler.isStopped && node.isRestorable)
    node.restart()
    node.run(3)
    #expect(node.isWorking && node.disk.names(".snapshot").count == 1)
    #expect(node.disk.names(".heartbeat").count == 1)
  }

  @Test("a stop closes the gap that a snapshot install has left")
  func gapAtStop() {
    var node = BackedUpNode()
    node.run(2)
    node.write(5, isSeen: false)
    node.write()
    node.step(.stop)
    #expect(node.scheduler.isStopped && node.isWorking)
  }

  @Test("a disk that hangs, or a node without a quorum, is reported until that ends")
  func stalled() {
    var node = BackedUpNode()
    node.run(2)
    node.isHung = true
    node.run(3)
    #expect(node.scheduler.reportedFailure?.contains("does not respond") == true)
    (node.isHung, node.hasQuorum) = (false, false)
    node.run(4, writes: 0)
    #expect(node.scheduler.reportedFailure?.contains("quorum") == true)
    node.hasQuorum = true
    node.run()
    #expect(node.isRestorable && node.scheduler.reportedFailure == nil)
  }

  @Test("a snapshot that does not decode is a failure, and is not kept")
  func undecodable() {
    var node = BackedUpNode()
    node.wrongHash = 1
    node.run()
    #expect(node.scheduler.failure?.contains("cannot be decoded") == true)
    #expect(node.disk.names(".snapshot").isEmpty)
  }

  @Test("files that a diverged node has written are superseded", arguments: [false, true])
  func diverged(restarts: Bool) {
    var node = BackedUpNode()
    node.run(2)
    let image = node
    node.wrongHash = 1
    let entries = node.write()
    node.run(writes: 0)
    node.wrongHash = nil
    if restarts {
      // The entries are the same, and the batch passes their end, so only the hash can tell.
      node = image
      node.second += 10
      node.restart()
      node.apply(entries)
    } else {
      node.step(.diverged)
    }
    node.run()
    #expect(node.isWorking && node.rollback == nil)
  }

  @Test("files of another cluster are reported until they are moved away")
  func foreign() throws {
    var node = BackedUpNode()
    node.disk.setBytes("1-cd.1-n1-1-2.snapshot", [1])
    node.run(2)
    #expect(!node.isRestorable && node.scheduler.failure?.contains("cluster") == true)
    node.restart()
    node.run()
    #expect(node.scheduler.failure?.contains("cluster") == true)
    try node.disk.remove("1-cd.1-n1-1-2.snapshot")
    node.run()
    #expect(node.isWorking)
  }
}
