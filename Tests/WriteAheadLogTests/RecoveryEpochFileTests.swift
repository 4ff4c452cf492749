import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("The file of superseding and dismissed epochs")
struct RecoveryEpochFileTests {
  private let own = ClusterID(7, epoch: 1)
  private let later = ClusterID(7, epoch: 2).with(epochID: 5)
  private let drill = ClusterID(7, epoch: 3).with(epochID: 6)

  private func written() throws -> (SimulatedDisk, RecoveryEpochFile) {
    var record = RecoveryEpochFile(of: own)
    _ = record.add(SupersedingEpoch(by: later, at: NodeID(2)))
    try record.dismiss(drill)
    let disk = LogFixtures.emptyDisk()
    try record.write(disk)
    return (disk, record)
  }

  @Test("it is read as it was written, and a missing file is an empty record")
  func roundTrip() throws {
    let (disk, record) = try written()
    #expect(record.supersessions.count == 1 && record.dismissed == [drill])
    #expect(try RecoveryEpochFile.read(disk, of: own) == record)
    #expect(
      try RecoveryEpochFile.read(LogFixtures.emptyDisk(), of: own) == RecoveryEpochFile(of: own))
  }

  @Test("in another epoch only the dismissals hold, and in another cluster nothing")
  func otherEpoch() throws {
    let (disk, _) = try written()
    for cluster in [later, later.with(epochID: 9)] {
      let record = try RecoveryEpochFile.read(disk, of: cluster)
      #expect(record.supersessions.isEmpty && record.dismissed == [drill])
    }
    let foreign = ClusterID(8, epoch: 1)
    #expect(try RecoveryEpochFile.read(disk, of: foreign) == RecoveryEpochFile(of: foreign))
  }

  @Test(
    "a corrupt file is an error, not an empty record",
    arguments: ["", "superseded 2 5 2", "cluster 7 1 0\nsuperseded 2 x 2", "cluster 7 1 0\n \n"])
  func corrupt(text: String) throws {
    let (disk, _) = try written()
    disk.setBytes("epochs", Array(text.utf8))
    #expect(throws: LogError.self) { try RecoveryEpochFile.read(disk, of: own) }
  }

  @Test("the node's own epoch and earlier ones cannot be dismissed, nor more than the limit")
  func rejections() throws {
    var record = RecoveryEpochFile(of: later)
    for epoch in [own, later] {
      #expect(throws: RecoveryEpochFile.IgnoreEpochError.self) { try record.dismiss(epoch) }
    }
    let last = ClusterID(7, epoch: ClusterID.lastEpoch)
    for id in 1...UInt64(Limits.dismissedEpochs) {
      try record.dismiss(last.with(epochID: id << 11))
    }
    #expect(throws: RecoveryEpochFile.IgnoreEpochError.self) { try record.dismiss(drill) }
    let disk = LogFixtures.emptyDisk()
    try record.write(disk)
    #expect(try RecoveryEpochFile.read(disk, of: later) == record)
  }
}
