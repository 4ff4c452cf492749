import RaftTypes
import Replica
import SimulatedStorage
import Testing
import WriteAheadLog

@testable import SimulatedWorld

@Suite("The cost of a hard state")
struct HardStateCostTests {
  @Test("hard states that wait for a slow disk share two syncs", arguments: [1, 5] as [UInt64])
  func batch(terms: UInt64) throws {
    let disk = SimulatedDisk()
    let options = LogOptions(segmentSize: 1 << 16, reserveSize: 0, spareLimit: 1)
    let identity = DiskIdentity(
      cluster: ClusterID(1, epoch: 1), node: NodeID(1), incarnation: DiskIncarnation(1))
    try WriteAheadLog.format(disk, identity, genesis: nil, options)
    func open() throws -> (log: WriteAheadLog<SimulatedDisk>, recovery: Recovery)? {
      let result = try WriteAheadLog.open(disk, options, renewal: DiskIncarnation(2))
      guard case .opened(let log, let recovery) = result else { return nil }
      return (log, recovery)
    }
    var executor = WALTaskExecutor(try #require(try open()).log)
    let hardStates = (1...terms).map { HardState(term: Term($0), vote: NodeID($0)) }
    let before = disk.syncs
    let results = executor.perform(hardStates.map { .job(.hardState($0)) })
    #expect(disk.syncs == before + 2)
    let saved = results.compactMap {
      if case .hardStateSaved(let saved) = $0 { saved } else { nil }
    }
    #expect(saved == hardStates)
    #expect(try open()?.recovery.ballot == hardStates.last)
  }
}
