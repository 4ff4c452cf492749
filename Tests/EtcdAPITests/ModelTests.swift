import BinaryCodec
import ClientProtocol
import RaftTypes
import TestTraits
import Testing

@testable import EtcdAPI

@Suite("Ranges and transactions against a model of etcd")
struct ModelTests {
  @Test(
    "random requests get the model's responses when the keys fill several pages", .optimized,
    arguments: [(1, FeatureLevel(3)), (2, .newest), (3, .newest)] as [(UInt64, FeatureLevel)])
  func largeValues(seed: UInt64, level: FeatureLevel) throws {
    try compare(RandomRequestGenerator(seed: seed, largeSize: 1_100_000), rounds: 60, level: level)
  }

  @Test(
    "random requests get the model's responses with negative operands and lease IDs", .optimized)
  func smallValues() throws {
    try compare(RandomRequestGenerator(seed: 4, largeSize: 8), rounds: 1500, level: .newest)
  }

  private func compare(_ generator: RandomRequestGenerator, rounds: Int, level: FeatureLevel) throws
  {
    var (generator, model) = (generator, EtcdModel())
    let client = KVClient(level: level)
    for id in RandomRequestGenerator.leases where id != 0 {
      client.port.apply(.lease(.grant(id: LeaseID(UInt64(bitPattern: id)), timeToLive: 60_000)))
    }
    for round in 0..<rounds {
      let refill = round % 10 == 0 ? generator.refill() : []
      for step in refill + [generator.request(at: model.revision)] {
        let (expected, found) = (model.run(step), try client.run(step))
        try #require(found == expected, "round \(round)")
      }
    }
  }
}
