import AddressDefinition
import Determinism
import Testing

@testable import ClusterManifest

@Suite("Seeded properties of dump and apply")
struct RoundTripTests {
  @Test("a dump rebuilds the same cluster from an empty one, for every field")
  func roundTrip() throws {
    var unseen = Set(ServiceAddressDefinition.fields.map(\.key))
    var unseenInBalancers = Set(ServiceAddressDefinition.Balancer.fields.map(\.key))
    for seed: UInt64 in 1...30 {
      var generator = ClusterGenerator(random: SeededRandom(seed: seed))
      let original = try generator.cluster()
      try #require(original.state.addresses.count == 3 && !original.state.users.isEmpty)
      for file in [original.dump, original.state.json] {
        let copy = try StoredCluster(file)
        #expect(copy.dump == original.dump, "seed \(seed)")
        #expect(copy.state.addresses == original.state.addresses, "seed \(seed)")
        #expect(copy.state.roles == original.state.roles, "seed \(seed)")
        #expect(copy.state.users.elementsEqual(original.state.users, by: ==), "seed \(seed)")
        #expect(try copy.plan(file, prunes: true).steps.isEmpty, "seed \(seed)")
      }
      for address in try original.state.addresses.map({ try $0.canonical() }) {
        unseen = unseen.filter { address[$0] == nil }
        for balancer in address.balancers {
          unseenInBalancers = unseenInBalancers.filter { balancer[$0] == nil }
        }
      }
    }
    #expect(unseen.isEmpty && unseenInBalancers == ["drained"])
  }

  @Test("a run that is interrupted and repeated turns any cluster into any other")
  func convergence() throws {
    for seed: UInt64 in 1...20 {
      var generator = ClusterGenerator(random: SeededRandom(seed: seed))
      var cluster = try generator.cluster()
      let file = try generator.cluster().dump
      try cluster.apply(file, prunes: true, stoppingAfter: Int(generator.random.below(12)))
      try cluster.apply(file, prunes: true)
      #expect(cluster.dump == file, "seed \(seed)")
    }
  }

  @Test("a damaged file is rejected with a line number, or is applied once")
  func fuzz() throws {
    var generator = ClusterGenerator(random: SeededRandom(seed: 1))
    let (original, empty) = (try generator.cluster(), try StoredCluster())
    let files = [original.dump, original.state.json].map { Array($0.utf8) }
    var accepted = 0
    for _ in 0..<200 {
      var bytes = generator.pick(files)
      bytes[generator.pick(Array(bytes.indices))] = generator.pick(
        Array("\0\t\n\r \"#&*,-1:?[\\]a{|}!%".utf8) + [0xff])
      do {
        let manifest = try Manifest(parsing: bytes[...])
        var cluster = empty
        try cluster.run(ApplyPlan(manifest, on: cluster.state, prunes: false).steps[...])
        #expect(try ApplyPlan(manifest, on: cluster.state, prunes: false).steps.isEmpty)
        accepted += 1
      } catch let error as ManifestError {
        #expect(error.lines(file: "f").first?.contains("line ") == true, "\(error)")
      }
    }
    #expect((1..<200).contains(accepted))
  }
}
