internal import Determinism
package import NetworkTypes

/// Maps a load balancer's connection-hash buckets to backends by weighted rendezvous hashing.
///
/// The mapping depends only on the seed and the backends, so after a failover the new holder of the
/// address computes the same table. Changing one backend moves only the buckets to or from that
/// backend.
package enum LoadBalancerHashTable {
  package struct Entry: Equatable, Sendable {
    let target: PortForwardingRule.Target
    let weight: UInt8

    package init(_ target: PortForwardingRule.Target, weight: UInt8) {
      (self.target, self.weight) = (target, weight)
    }
  }

  /// Assigns each of the `count` buckets to a backend, and returns each bucket's index into
  /// `backends`. Returns an empty array if all backends have weight zero.
  package static func assign(_ count: Int, to backends: [Entry], seed: UInt32)
    -> [UInt8]
  {
    let backendHashes = backends.map(\.target).map { backend in
      backend.address.bytes.reduce(mixed(UInt64(seed) << 16 | UInt64(backend.port))) {
        mixed($0 ^ UInt64($1))
      }
    }
    return (0..<UInt64(count)).compactMap { bucket in
      var best: (score: UInt64, index: UInt8)?
      for (index, backend) in backends.enumerated() {
        var random = SeededRandom(seed: mixed(backendHashes[index] ^ bucket))
        for _ in 0..<backend.weight {
          let score = random.next()
          if score >= best?.score ?? 0 { best = (score, UInt8(index)) }
        }
      }
      return best?.index
    }
  }

  private static func mixed(_ value: UInt64) -> UInt64 {
    var random = SeededRandom(seed: value)
    return random.next()
  }
}
