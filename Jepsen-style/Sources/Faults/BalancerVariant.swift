internal import Determinism

/// How the load balancers of one simulated address are set up.
package struct BalancerVariant: Hashable, Sendable {
  package var isDirect = false
  package var hasSource = false
  package var hasAffinity = false
  package var hasUDPPort = false

  init() {}

  init(_ random: inout SeededRandom) {
    isDirect = random.chance(1, in: 3)
    hasSource = !isDirect && random.chance(1, in: 2)
    (hasAffinity, hasUDPPort) = (random.chance(1, in: 3), random.chance(1, in: 3))
  }
}
