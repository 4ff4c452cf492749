import Determinism

enum IncompressibleData {
  static let megabyte: [UInt8] = {
    var random = SeededRandom(seed: 7)
    return (0..<(1 << 17)).flatMap { _ in
      withUnsafeBytes(of: random.next()) { Array($0) }
    }
  }()
}
