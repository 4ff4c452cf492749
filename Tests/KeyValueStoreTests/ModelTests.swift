import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import TestTraits
import Testing

@testable import KeyValueStore

@Suite("The store against a model that keeps everything in one array")
struct ModelTests {
  @Test(
    "random commands and queries give the same results as the model", .optimized,
    arguments: 1...TestLength.choose(3, long: 10), [nil, 0, 4] as [Int?])
  func matchesModel(seed: Int, threshold: Int?) {
    var random = CommandGenerator(seed: UInt64(seed), keys: seed % 3 == 0 ? 400 : 40)
    var driver = ModelTestDriver(bulkDeleteThreshold: threshold)
    for _ in 0..<700 {
      driver.apply(random.operation(near: driver.model.revision))
      driver.compare(random.query(near: driver.model.revision))
    }
    #expect(driver.store.checkInvariants())
  }

  @Test(
    "results match the model across repeated snapshot restores",
    arguments: [nil, 0, 4] as [Int?])
  func matchesModelAcrossSnapshots(threshold: Int?) throws {
    var random = CommandGenerator(seed: 77, keys: 60)
    var driver = ModelTestDriver(bulkDeleteThreshold: threshold)
    for round in 0..<600 {
      driver.apply(random.operation(near: driver.model.revision))
      if round % 7 == 0 { driver.store = try driver.store.restored() }
      driver.compare(random.query(near: driver.model.revision))
    }
    #expect(driver.store.checkInvariants())
  }

  @Test(
    "a view is unaffected by later writes",
    .optimized,
    arguments: [nil, 3] as [Int?])
  func viewsAreImmutable(threshold: Int?) {
    var random = CommandGenerator(seed: 5, keys: 300)
    var driver = ModelTestDriver(bulkDeleteThreshold: threshold)
    var kept: [(view: StoreView, model: ReferenceStore, snapshot: [UInt8])] = []
    for round in 0..<900 {
      driver.apply(random.operation(near: driver.model.revision))
      if round % 90 == 0 {
        kept.append((driver.store.view(), driver.model, driver.store.snapshot))
      }
    }
    for (view, model, snapshot) in kept {
      for _ in 0..<30 { driver.compare(view, model, random.query(near: model.revision)) }
      #expect(SnapshotEncoder(view).flatMap { $0 } == snapshot)
    }
  }

  @Test("copies of a store are independent", arguments: [nil, 1] as [Int?])
  func copiesAreIndependent(threshold: Int?) {
    var random = CommandGenerator(seed: 6, keys: 50)
    var one = ModelTestDriver(bulkDeleteThreshold: threshold)
    for _ in 0..<200 { one.apply(random.operation(near: one.model.revision)) }
    var other = one
    for _ in 0..<300 {
      one.apply(random.operation(near: one.model.revision))
      other.apply(random.operation(near: other.model.revision))
      one.compare(random.query(near: one.model.revision))
      other.compare(random.query(near: other.model.revision))
    }
    #expect(one.store.checkInvariants() && other.store.checkInvariants())
  }
}
