/// A seeded random generator that produces the same sequence on every machine and in every build.
/// Deterministic modules use no other source of randomness.
///
/// SplitMix64 (Steele, Lea, Flood: "Fast splittable pseudorandom number generators", OOPSLA 2014):
/// one word of state, full period, good enough for jitter and fault injection. Not
/// cryptographically secure.
public struct SeededRandom: Hashable, Sendable {
  private var state: UInt64

  public init(seed: UInt64) { state = seed }

  /// The next 64 random bits.
  public mutating func next() -> UInt64 {
    state &+= 0x9e37_79b9_7f4a_7c15
    var z = state
    z = (z ^ (z >> 30)) &* 0xbf58_476d_1ce4_e5b9
    z = (z ^ (z >> 27)) &* 0x94d0_49bb_1331_11eb
    return z ^ (z >> 31)
  }

  /// A number in `0 ..< bound`, without bias (Lemire's method).
  public mutating func below(_ bound: UInt64) -> UInt64 {
    precondition(bound > 0, "SeededRandom.below: bound must be positive")
    var product = next().multipliedFullWidth(by: bound)
    if product.low < bound {
      let threshold = (0 &- bound) % bound
      while product.low < threshold { product = next().multipliedFullWidth(by: bound) }
    }
    return product.high
  }

  /// A random duration in `lowerBound ..< upperBound`, or `lowerBound` if the range is empty.
  public mutating func span(from lowerBound: TimeSpan, to upperBound: TimeSpan) -> TimeSpan {
    guard lowerBound < upperBound else { return lowerBound }
    return lowerBound + .nanoseconds(below(upperBound.nanoseconds - lowerBound.nanoseconds))
  }

  /// Returns true with probability `numerator / denominator`.
  public mutating func chance(_ numerator: UInt64, in denominator: UInt64) -> Bool {
    below(denominator) < numerator
  }

  /// Derives an independent generator whose output is unaffected by later use of this one.
  public mutating func split() -> SeededRandom { SeededRandom(seed: next()) }
}
