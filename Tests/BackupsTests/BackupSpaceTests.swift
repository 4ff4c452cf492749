import Backups
import KeyValueStore
import RaftTypes
import SimulatedStorage
import Testing

@Suite("Backups on the data's disk")
struct BackupSpaceTests {
  private var node = BackedUpNode()
  private var free: Int { node.disk.capacity - node.disk.used }

  init() {
    (node.sharesDataDisk, node.interval, node.keep) = (true, 20, 9)
    node.restart()
  }

  @Test("the oldest chains give way, then backups stop, and they resume by themselves")
  mutating func givesWay() {
    node.run(8, bytes: 1000)
    let snapshots = node.disk.names(".snapshot")
    #expect(snapshots.count == 4)
    node.interval = 86_400
    node.restart()
    node.disk.capacity = node.disk.used + BackedUpNode.reserve - 1
    node.run(writes: 0)
    #expect(node.disk.names(".snapshot") == Array(snapshots.dropFirst()) && node.isWorking)
    let hash = node.store.stateHash
    node.disk.capacity = BackedUpNode.reserve
    node.run(3)
    #expect(node.disk.names(".snapshot") == snapshots.suffix(1))
    #expect(node.scheduler.failure?.contains("leave room") == true)
    #expect((try? node.disk.restore().hash) == hash)
    node.disk.capacity = .max
    node.run()
    #expect(node.isWorking)
  }

  @Test("a snapshot that does not fit is abandoned before it takes the reserve")
  mutating func largeSnapshot() {
    node.run(bytes: 50_000)
    node.disk.capacity = node.disk.used + BackedUpNode.reserve + 20_000
    node.run(4, writes: 0)
    #expect(free >= BackedUpNode.reserve && node.disk.names(".partial").isEmpty)
    #expect(node.scheduler.failure?.contains("leave room") == true && node.isRestorable)
  }

  @Test("a chain ends early if its log would take the remaining room", arguments: [17, 40])
  mutating func longChain(tenthsOfReserve: Int) {
    node.interval = 86_400
    node.restart()
    node.disk.capacity = BackedUpNode.reserve * tenthsOfReserve / 10
    for _ in 0..<100 {
      node.writeAndCompact(bytes: 10_000)
      node.run(writes: 0)
      // A file's headers and their padding are not counted in advance.
      #expect(node.scheduler.failure == nil)
      #expect(free >= BackedUpNode.reserve - 10_000)
    }
    #expect(node.isRestorable)
  }

  @Test("an early snapshot that did not fit is repeated once there is room")
  mutating func failedEarlySnapshot() {
    node.interval = 86_400
    node.restart()
    node.run(bytes: 80_000)
    node.disk.capacity = node.disk.used + BackedUpNode.reserve + 60_000
    node.run(2, bytes: 20_000)
    #expect(node.scheduler.failure?.contains("leave room") == true)
    node.disk.capacity = .max
    node.run(8)
    #expect(node.isWorking)
  }

  @Test("a lack of inodes stops backups too, and a separate disk needs no reserve")
  mutating func inodes() {
    node.run(2)
    node.freeInodes = 10
    node.run()
    #expect(node.scheduler.failure?.contains("leave room") == true)
    node.sharesDataDisk = false
    node.disk.capacity = node.disk.used + 20_000
    node.run()
    #expect(node.isWorking)
  }

  @Test("chains from before a rollback or a restore never give way", arguments: [false, true])
  mutating func otherHistories(isRestore: Bool) {
    node.run()
    let image = node
    node.run(6)
    let before = node.disk.names()
    node.revert(to: image)
    if isRestore { node.cluster = ClusterID(0xab, epoch: 2) }
    node.restart()
    node.run(6)
    node.disk.capacity = BackedUpNode.reserve
    node.run()
    #expect(before.allSatisfy(node.disk.names().contains))
    #expect(node.disk.names(".snapshot").count { !before.contains($0) } == 1)
  }
}
