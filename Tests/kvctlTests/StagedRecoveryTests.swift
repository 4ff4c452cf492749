import RaftTypes
import Testing

@testable import ClusterAdmin
@testable import Epochs
@testable import kvctl

@Suite("An interrupted recovery")
struct StagedRecoveryTests {
  typealias NodeDirectory = RecoveryResumePlanner.DataDirectoryState

  static let old = RecoveryFixtures.cluster
  static let next = ClusterID(old.number, epoch: old.epoch + 1)

  static func decision(_ ids: [UInt64], _ hash: UInt64 = 1) -> SnapshotDescriptor {
    SnapshotDescriptor(
      position: RecoveryFixtures.position(1, 5), logTime: .zero,
      membership: RecoveryFixtures.membership(ids), cluster: next, stateHash: hash)
  }

  static func directory(
    _ node: UInt64, _ cluster: ClusterID?, _ prepared: SnapshotDescriptor? = nil
  ) -> NodeDirectory {
    NodeDirectory(directory: "n\(node)", node: NodeID(node), cluster: cluster, prepared: prepared)
  }

  @Test("starts over if nothing is staged")
  func fresh() throws {
    #expect(
      try RecoveryResumePlanner.decide([Self.directory(1, Self.old), Self.directory(2, Self.old)])
        == .restart)
  }

  @Test("starts over if one survivor has nothing staged")
  func unprepared() throws {
    let decision = Self.decision([1, 2])
    let directories = [Self.directory(1, Self.old, decision), Self.directory(2, Self.old)]
    #expect(try RecoveryResumePlanner.decide(directories) == .restart)
  }

  @Test("is completed once all survivors are staged")
  func prepared() throws {
    let decision = Self.decision([1, 2])
    let whole = Self.directory(1, Self.old, decision)
    for second in [
      Self.directory(2, Self.old, decision), Self.directory(2, nil, decision),
    ] {
      #expect(try RecoveryResumePlanner.decide([whole, second]) == .finish(["n1", "n2"]))
    }
    #expect(
      try RecoveryResumePlanner.decide([whole, Self.directory(2, Self.next)]) == .finish(["n1"]))
    let half = [Self.directory(1, nil, decision)]
    #expect(
      try RecoveryResumePlanner.decide(half) == .finish(["n1"]), "the other may be done and running"
    )
  }

  @Test("cannot be decided from one of two staged survivors")
  func oneOfTwo() {
    let failure = #expect(throws: CommandFailure.self) {
      try RecoveryResumePlanner.decide([Self.directory(1, Self.old, Self.decision([1, 2]))])
    }
    #expect(failure?.message.contains("for nodes 1, 2") == true)
  }

  @Test("starts over if the repeated command was interrupted while it staged again")
  func interruptedTwice() throws {
    let directories = [
      Self.directory(1, Self.old, Self.decision([1, 2, 3], 2)),
      Self.directory(2, Self.old, Self.decision([1, 2, 3], 1)), Self.directory(3, Self.old),
    ]
    #expect(try RecoveryResumePlanner.decide(directories) == .restart)
    #expect(throws: CommandFailure.self) {
      try RecoveryResumePlanner.decide(directories.dropLast())
    }
  }

  @Test("directories of two recoveries, or of old and new without a decision, are refused")
  func contradictions() {
    #expect(throws: CommandFailure.self) {
      try RecoveryResumePlanner.decide([
        Self.directory(1, nil, Self.decision([1, 2], 1)),
        Self.directory(2, Self.old, Self.decision([1, 2], 2)),
      ])
    }
    let failure = #expect(throws: CommandFailure.self) {
      try RecoveryResumePlanner.decide([
        Self.directory(1, nil, Self.decision([1, 2])), Self.directory(2, Self.old),
      ])
    }
    #expect(failure?.message.contains("move the others aside") == true)
  }
}
