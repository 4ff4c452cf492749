import Backups
import ClientProtocol
import KeyValueStore
import RaftTypes
import SimulatedStorage
import Testing
import WriteAheadLog

@Suite("Backups after a rollback of the cluster's disks")
struct BackupRollbackTests {
  private var node = BackedUpNode()
  private let image: BackedUpNode
  private let imageFiles: SimulatedDisk
  private let lostHash: UInt64

  /// Takes an image at index 2, and then backs up 20 more entries.
  init() {
    node.run(2)
    (image, imageFiles) = (node, node.disk.copy())
    node.run(2, writes: 10, "lost")
    lostHash = node.store.stateHash
  }

  private func expectBothHistories(
    on disk: SimulatedDisk, sourceLocation: SourceLocation = #_sourceLocation
  ) throws {
    let newest = try disk.restore()
    #expect(newest.hash == node.store.stateHash, sourceLocation: sourceLocation)
    let second = try #require(newest.warnings.advisedSecond, sourceLocation: sourceLocation)
    let lost = try disk.restore(at: second, overwritesKeys: true)
    #expect(lost.hash == lostHash, sourceLocation: sourceLocation)
    #expect(lost.warnings.contains("history that it lost"), sourceLocation: sourceLocation)
  }

  @Test(
    "a cluster behind, at or past the backups' index starts a new chain, and the old one stays",
    arguments: [1, 20, 60], [1, 2] as [UInt64])
  mutating func newChain(writes: Int, term: UInt64) throws {
    let (before, revision) = (node.disk.names(), node.store.revision)
    node.revert(to: image)
    (node.term, node.interval, node.keep) = (term, 10, 1)
    node.restart()
    node.run(writes: writes, "new")
    let bound = try #require(node.rollback)
    #expect(bound > revision && node.isWorking)
    node.run(5, "new")
    #expect(before.allSatisfy(node.disk.names().contains))
    #expect(node.disk.names(".snapshot").count == 2)
    try expectBothHistories(on: node.disk)
    node.restart()
    node.run(1, "new")
    #expect(node.rollback == bound && node.disk.names(".rollback").count == 1 && node.isWorking)
  }

  @Test("a volume that is mounted after the cluster has passed its index shows the rollback")
  mutating func lateVolume() throws {
    let volume = node.disk
    node.revert(to: image)
    (node.disk, node.keep, node.interval) = (SimulatedDisk(), 1, 10)
    node.restart()
    node.run(3, writes: 20, "new")
    node.disk = volume
    node.run(4, "new")
    #expect(node.rollback != nil && node.isWorking)
    try expectBothHistories(on: volume)
  }

  @Test("no chain gives way while a node without a quorum cannot tell whose history it is")
  mutating func uncompared() {
    node.interval = 10
    node.restart()
    node.run(3, "lost")
    let before = node.disk.names()
    node.revert(to: image)
    (node.hasQuorum, node.sharesDataDisk) = (false, true)
    node.disk.capacity = node.disk.used + BackedUpNode.reserve - 1
    node.run(2, writes: 0)
    #expect(node.disk.names() == before)
  }

  @Test("a node that only lags continues its chain")
  mutating func lagging() {
    let before = node
    let entries = node.write(5)
    node.run(writes: 0)
    let (end, second) = (node.store.stateHash, node.second)
    node = before
    (node.second, node.hasQuorum) = (second, false)
    node.restart()
    node.run(2, writes: 0)
    node.apply(entries)
    #expect(node.store.stateHash == end)
    node.hasQuorum = true
    node.run(2)
    #expect(node.isWorking && node.rollback == nil && node.disk.names(".snapshot").count == 1)
  }

  @Test("a process that is reverted with its memory and clock notices, and reuses no name")
  mutating func revertedWithMemory() throws {
    let old = node.disk.files.filter { !$0.path.hasSuffix(".heartbeat") }
      .map { ($0.path, $0.inode.content) }
    node = image
    node.run(3, writes: 10, "new")
    #expect(node.rollback != nil)
    #expect(old.allSatisfy { node.disk.inode($0.0)?.content == $0.1 })
    try expectBothHistories(on: node.disk)
  }

  @Test(
    "a copy that has both histories gives the newer, though the node noticed nothing",
    arguments: [1, 20, 60])
  mutating func offSiteCopy(writes: Int) throws {
    let offSite = node.disk
    node.revert(to: image)
    node.disk = imageFiles
    node.run(writes: writes, "new")
    node.run(1, "new")
    #expect(node.rollback == nil && node.isWorking)
    node.disk.upload(to: offSite)
    try expectBothHistories(on: offSite)
  }

  @Test("nodes in one directory, or in copies that are merged, see one rollback", arguments: 0...2)
  mutating func severalNodes(variant: Int) throws {
    var other = image
    other.id = NodeID(2)
    if variant == 1 { other.disk = SimulatedDisk() }
    other.restart()
    other.run(2, writes: 10, "lost")
    let otherDisk = other.disk
    node.revert(to: image)
    let entries = node.write(3, "new")
    node.run(2, writes: 0)
    // In the last variant, the second node never returns.
    if variant < 2 {
      other = image
      (other.id, other.disk, other.second) = (NodeID(2), otherDisk, node.second)
      other.restart()
      other.apply(entries)
      other.run(2, writes: 0)
      #expect(other.rollback == node.rollback && other.isWorking)
    }
    if variant == 1 { otherDisk.upload(to: node.disk) }
    try expectBothHistories(on: node.disk)
    #expect(try node.disk.restore().warnings.split(separator: "\n").count == 1)
  }

  @Test("each of two rollbacks keeps its history")
  mutating func twice() throws {
    node.revert(to: image)
    node.run(2, "second")
    let secondHash = node.store.stateHash
    node.revert(to: image)
    node.run(2, "third")
    let newest = try node.disk.restore()
    let seconds = newest.warnings.split(separator: "\n").compactMap { String($0).advisedSecond }
    #expect(try seconds.map { try node.disk.restore(at: $0).hash } == [lostHash, secondHash])
    #expect(node.isWorking)
  }

  @Test("nothing joins the old files while the marker cannot be written")
  mutating func unwritable() throws {
    node.revert(to: image)
    let before = node.disk.names()
    node.disk.faults = Dictionary(
      uniqueKeysWithValues: (1...100).map { (node.disk.steps + $0, .noSpace(path: "")) })
    node.run(2, writes: 30, "new")
    #expect(node.rollback != nil && node.scheduler.failure != nil && node.disk.names() == before)
    node.disk.faults = [:]
    node.run(1, "new")
    try expectBothHistories(on: node.disk)
  }
}
