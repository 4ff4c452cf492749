internal import BinaryCodec
internal import Determinism
internal import KeyValueClient

/// Generates benchmark requests with uniformly distributed keys and random text values that
/// compress poorly.
struct BenchmarkRequestGenerator {
  private let plan: BenchmarkPlan
  private var random: SeededRandom
  private let letters: [UInt8]
  private var nextKey: Int
  private let keyStride: Int

  /// - Parameter first: In a `fill` workload, the index of the first key to write. The index grows
  ///   by `stride` with each request.
  init(_ plan: BenchmarkPlan, seed: UInt64, first: Int, stride: Int) {
    self.plan = plan
    random = SeededRandom(seed: seed)
    nextKey = first
    keyStride = stride
    let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
    var letters: [UInt8] = []
    letters.reserveCapacity(plan.valueSize + Self.distinctValues)
    for _ in 0..<(plan.valueSize + Self.distinctValues) {
      letters.append(alphabet[Int(random.next() & 63)])
    }
    self.letters = letters
  }

  private static let distinctValues = 4096

  mutating func next() -> (request: HTTPRequest, isPut: Bool) {
    switch plan.work {
    case .put: return (put(randomKey()), true)
    case .get: return (.get(randomKey()), false)
    case .mixed(let percent):
      let isPut = random.chance(UInt64(percent), in: 100)
      return (isPut ? put(randomKey()) : .get(randomKey()), isPut)
    case .fill:
      defer { nextKey += keyStride }
      return (put(key(nextKey)), true)
    }
  }

  private mutating func put(_ key: Bytes) -> HTTPRequest {
    let start = Int(random.below(UInt64(Self.distinctValues)))
    return .put(key, letters[start..<(start + plan.valueSize)])
  }

  private mutating func randomKey() -> Bytes { key(Int(random.below(UInt64(plan.keys)))) }

  private func key(_ number: Int) -> Bytes {
    var key = plan.prefix
    var scale = 10_000_000
    while scale > 0 {
      key.append(UInt8(ascii: "0") + UInt8(number / scale % 10))
      scale /= 10
    }
    return key
  }
}
