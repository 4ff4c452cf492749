import ClientProtocol
import Testing

@testable import AddressHosting

@Suite("A balancer's buckets")
struct LoadBalancerHashTableTests {
  private func table(_ backends: String...) -> [String] {
    let parsed = backends.compactMap(LoadBalancerConfig.Backend.init)
    let entries = parsed.map { LoadBalancerHashTable.Entry($0.target, weight: $0.weight) }
    return LoadBalancerHashTable.assign(1024, to: entries, seed: 7).map { parsed[Int($0)].endpoint }
  }

  @Test("shares follow the weights, in whatever order backends are listed")
  func weights() {
    let buckets = table("10.0.0.1:80", "10.0.0.2:80=3")
    #expect((200...310).contains(buckets.count { $0 == "10.0.0.1:80" }))
    #expect(buckets == table("10.0.0.2:80=3", "10.0.0.1:80"))
  }

  @Test("large weights give their shares, and raising one only adds buckets to it")
  func largeWeights() {
    var previous: [String] = []
    for weight in [31, 32, 33, 100, 300, 1000] {
      let buckets = table("10.0.0.1:80=100", "10.0.0.2:80=\(weight)")
      #expect(abs(buckets.count { $0 == "10.0.0.2:80" } - 1024 * weight / (weight + 100)) < 50)
      #expect(zip(previous, buckets).allSatisfy { $0 == $1 || $1 == "10.0.0.2:80" })
      previous = buckets
    }
  }

  @Test("draining a backend moves its buckets and no others")
  func draining() {
    let before = table("10.0.0.1:80", "10.0.0.2:80", "10.0.0.3:80")
    let after = table("10.0.0.1:80", "10.0.0.2:80=0", "10.0.0.3:80")
    #expect(zip(before, after).allSatisfy { ($0 == $1) == ($0 != "10.0.0.2:80") })
    #expect(after.count == 1024 && table("10.0.0.1:80=0").isEmpty)
  }
}
