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
    let weight: UInt16

    package init(_ target: PortForwardingRule.Target, weight: UInt16) {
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
        guard backend.weight > 0 else { continue }
        let score = maximum(of: UInt64(backend.weight), &random)
        if score >= best?.score ?? 0 { best = (score, UInt8(index)) }
      }
      return best?.index
    }
  }

  /// The greatest of `count` random numbers. The first 32 are drawn, as in every release. After
  /// those it skips from each new maximum to the next, of which there are about three up to 1,000.
  private static func maximum(of count: UInt64, _ random: inout SeededRandom) -> UInt64 {
    var (drawn, best) = (min(count, 32), UInt64(0))
    for _ in 0..<drawn { best = max(best, random.next()) }
    while drawn < count {
      drawn += draws(exceeding: best, limit: count, random.next())
      if drawn <= count { best += product(.max - best, random.next()) }
    }
    return best
  }

  /// How many draws it takes to exceed `best`: the least k for which best^k is below `uniform`,
  /// both read as fractions. Integers give every host the same result, which a logarithm might not.
  private static func draws(exceeding best: UInt64, limit: UInt64, _ uniform: UInt64) -> UInt64 {
    var (power, exponent) = (UInt64.max, UInt64(0))
    while exponent < limit, product(power, best) >= uniform {
      var (factor, step) = (best, UInt64(1))
      while step < limit, product(power, product(factor, factor)) >= uniform {
        (factor, step) = (product(factor, factor), step * 2)
      }
      (power, exponent) = (product(power, factor), exponent + step)
    }
    return exponent + 1
  }

  private static func product(_ a: UInt64, _ b: UInt64) -> UInt64 {
    a.multipliedFullWidth(by: b).high
  }

  private static func mixed(_ value: UInt64) -> UInt64 {
    var random = SeededRandom(seed: value)
    return random.next()
  }
}
