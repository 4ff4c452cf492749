import BinaryCodec
import ClientProtocol
import ClusterBootstrap
import Determinism
import KeyValueStore
import PosixStorage
import RaftTypes
import Testing
import WriteAheadLog

@testable import ClusterAdmin
@testable import Epochs
@testable import kvctl

@Suite("Applying a plan to real directories")
struct RecoveryExecutorTests {
  static func executor(
    _ cluster: StoppedCluster, _ nodes: [UInt64], keeping kept: [UInt64]? = nil
  ) throws -> RecoveryExecutor {
    let plan = try RecoveryPlan(cluster.replicas(nodes))
    var executor = try RecoveryExecutor(plan, RecoveredStoreState(plan), keeping: kept)
    executor.options = StoppedCluster.options
    return executor
  }

  @Test("nothing is lost if each entry has one intact copy")
  func alternatingCorruption() throws {
    let cluster = try StoppedCluster(nodes: [1, 2, 3, 4, 5])
    for node in UInt64(1)...2 { try cluster.write(node, through: 20) }
    for index in UInt64(2)...20 { try cluster.corrupt(index % 2 + 1, index) }
    let plan = try RecoveryPlan(cluster.replicas([1, 2]))
    #expect(plan.firstLost == nil && plan.kept == RecoveryFixtures.position(1, 20))
    #expect(!plan.repairs.isEmpty)
    let store = try RecoveredStoreState(plan).store
    for index in UInt64(2)...20 {
      let found = try store.read(RangeQuery(range: .key(Bytes("k\(index)".utf8))))
      #expect(found.items.map(\.value) == [Bytes("v\(index)".utf8)], "k\(index)")
    }
    #expect(store.appliedIndex == LogIndex(20))
  }

  @Test("a plan changes nothing, whatever it reads")
  func planIsReadOnly() throws {
    let cluster = try StoppedCluster(nodes: [1, 2, 3])
    try cluster.write(1, through: 9)
    try cluster.corrupt(1, 4)
    let before = try cluster.fingerprint(1)
    _ = try RecoveredStoreState(try RecoveryPlan(cluster.replicas([1])))
    #expect(try cluster.fingerprint(1) == before)
  }

  @Test("independent recoveries reach the same epoch, and are different clusters to each other")
  func independent() throws {
    let cluster = try StoppedCluster(nodes: [1, 2, 3, 4, 5])
    for node in UInt64(1)...2 {
      try cluster.write(node, through: 12)
      try Self.executor(cluster, [node]).run()
    }
    let (one, two) = (
      try cluster.recovery(1).identity.cluster, try cluster.recovery(2).identity.cluster
    )
    #expect(one.description == two.description && one != two)
    #expect(throws: CommandFailure.self) { try RecoveryPlan(cluster.replicas([1, 2])) }
  }

  @Test("all survivors get one state and one membership, in the next epoch, on new disks")
  func applied() throws {
    let cluster = try StoppedCluster(nodes: [1, 2, 3, 4, 5])
    try cluster.write(1, through: 30)
    try cluster.write(2, through: 12)
    let executor = try Self.executor(cluster, [1, 2])
    try executor.run()
    let (one, two) = (try cluster.recovery(1), try cluster.recovery(2))
    #expect(one.snapshot?.descriptor == two.snapshot?.descriptor)
    let descriptor = try #require(one.snapshot?.descriptor)
    #expect(
      descriptor.cluster.with(epochID: 0) == ClusterID(RecoveryFixtures.cluster.number, epoch: 4))
    #expect(descriptor.position == RecoveryFixtures.position(1, 30))
    #expect(descriptor.stateHash == executor.epoch.state.stateHash)
    #expect(descriptor.membership.voters == [NodeID(1), NodeID(2)])
    for (recovery, node) in [(one, UInt64(1)), (two, 2)] {
      #expect(recovery.slots.isEmpty && recovery.ballot.vote == nil)
      #expect(recovery.ballot.term > Term(1_700_000_000_000), "terms continue from the time")
      let member = try #require(descriptor.membership.members[NodeID(node)])
      #expect(member.incarnation == recovery.identity.incarnation)
      #expect(member.incarnation != cluster.identity(node).incarnation)
      #expect(member.clientAddress == "h\(node):2")
    }
    let source = try SnapshotSource(cluster.directory(2) + "/" + (two.snapshot?.path ?? ""))
    #expect(try source.load().stateHash == descriptor.stateHash)
  }

  @Test("--keep-node leaves the directories of the others as they are")
  func keeping() throws {
    let cluster = try StoppedCluster(nodes: [1, 2, 3])
    try cluster.write(1, through: 9)
    let before = try cluster.fingerprint(1)
    try Self.executor(cluster, [1, 2], keeping: [2]).run()
    #expect(try cluster.fingerprint(1) == before)
    #expect(
      try cluster.recovery(2).snapshot?.descriptor.position == RecoveryFixtures.position(1, 9))
    #expect(throws: CommandFailure.self) { try Self.executor(cluster, [1], keeping: [3]) }
  }

  @Test("a recovery interrupted between two survivors is completed as planned")
  func interrupted() throws {
    let cluster = try StoppedCluster(nodes: [1, 2, 3, 4, 5])
    try cluster.write(1, through: 9)
    let executor = try Self.executor(cluster, [1, 2])
    for copy in executor.survivors {
      try executor.prepare(copy, on: PosixFileSystem(root: copy.directory))
    }
    try RecoveryExecutor.finish(cluster.directory(1))
    let directories = try [1, 2].map {
      try RecoveryResumePlanner.DataDirectoryState(reading: cluster.directory($0))
    }
    #expect(directories.map(\.cluster?.epoch) == [4, 3])
    #expect(try RecoveryResumePlanner.decide(directories) == .finish([cluster.directory(2)]))
    try RecoveryExecutor.finish(cluster.directory(2))
    #expect(
      try cluster.recovery(1).snapshot?.descriptor == cluster.recovery(2).snapshot?.descriptor)
  }

  @Test("a recovery interrupted before the first swap starts over with the old data")
  func startsOver() throws {
    let cluster = try StoppedCluster(nodes: [1, 2, 3, 4, 5])
    try cluster.write(1, through: 9)
    let first = try Self.executor(cluster, [1, 2])
    try first.prepare(first.survivors[0], on: PosixFileSystem(root: cluster.directory(1)))
    let directories = try [1, 2].map {
      try RecoveryResumePlanner.DataDirectoryState(reading: cluster.directory($0))
    }
    #expect(try RecoveryResumePlanner.decide(directories) == .restart)
    #expect(try cluster.replicas([1])[0].last == RecoveryFixtures.position(1, 9))
    try Self.executor(cluster, [1, 2]).run()
    #expect(
      try cluster.recovery(1).snapshot?.descriptor == cluster.recovery(2).snapshot?.descriptor)
  }

  @Test("a second recovery does not overwrite what the first put aside")
  func twice() throws {
    let cluster = try StoppedCluster(nodes: [1, 2, 3])
    try cluster.write(1, through: 9)
    try Self.executor(cluster, [1]).run()
    try Self.executor(cluster, [1]).run()
    #expect(try cluster.recovery(1).identity.cluster.epoch == 5)
    let names = try cluster.files(1).list("")
    #expect(names.contains("before-epoch-4") && names.contains("before-epoch-5"))
  }
}

extension StoppedCluster {
  /// Every file's name and bytes.
  fileprivate func fingerprint(_ node: UInt64) throws -> [String: [UInt8]] {
    var found: [String: [UInt8]] = [:]
    let files = files(node)
    for directory in ["", "wal", "snapshots"] {
      for name in try files.list(directory) where !["wal", "snapshots"].contains(name) {
        let path = directory.isEmpty ? name : "\(directory)/\(name)"
        let file = try files.open(path)
        found[path] = try file.read(file.size(), at: 0)
      }
    }
    return found
  }
}
