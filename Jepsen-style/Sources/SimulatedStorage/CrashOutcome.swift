internal import Determinism

/// Selects which unsynced changes survive a simulated power failure.
package enum CrashOutcome: Hashable, Sendable {
  case nothing
  case everything
  /// Only directory changes survive, or only file contents.
  case names, contents
  /// Only the last or only the first change survives, modeling write reordering.
  case newest, oldest
  /// A sector of a write, or a directory change, survives if bit `index % 4` of `mask` is set.
  case sectors(mask: Int)
  /// Only the first `bytes` bytes written to each sector survive.
  case torn(bytes: Int)
  /// Each write survives up to the first `bytes` bytes of its sector number `sector`.
  case cut(sector: Int, bytes: Int)
  /// Each change and sector survives at random, using the given seed.
  case seeded(UInt64)

  /// The systematic outcomes, plus a few random ones.
  package static let all: [CrashOutcome] =
    [.nothing, .everything, .names, .contents, .newest, .oldest]
    + (1...14).map { .sectors(mask: $0) }
    + [1, 20, 40, 63, 64, 65, 100, 512, 1000, 2000, 3000, 4095].map { .torn(bytes: $0) }
    + (0..<4).flatMap { sector in [40, 64, 700].map { .cut(sector: sector, bytes: $0) } }
    + (1...6).map { .seeded($0) }

  /// The generator for this outcome's random choices.
  var random: SeededRandom {
    if case .seeded(let seed) = self { SeededRandom(seed: seed) } else { SeededRandom(seed: 0) }
  }

  func keepsName(_ index: Int, of count: Int, _ random: inout SeededRandom) -> Bool {
    switch self {
    case .nothing, .contents: false
    case .everything, .names, .torn, .cut: true
    case .newest: index == count - 1
    case .oldest: index == 0
    case .sectors(let mask): mask >> (index % 4) & 1 == 1
    case .seeded: random.chance(1, in: 2)
    }
  }

  func keepsContent(_ index: Int, of count: Int) -> Bool {
    switch self {
    case .nothing, .names: false
    case .everything, .contents, .sectors, .torn, .cut, .seeded: true
    case .newest: index == count - 1
    case .oldest: index == 0
    }
  }

  /// Returns how many of the `count` bytes written to one sector survive.
  /// - Parameter sector: The sector's index relative to the start of the write.
  func bytes(of count: Int, inSector sector: Int) -> Int {
    switch self {
    case .nothing, .names: 0
    case .everything, .contents, .newest, .oldest, .seeded: count
    case .sectors(let mask): mask >> (sector % 4) & 1 == 1 ? count : 0
    case .torn(let bytes): min(bytes, count)
    case .cut(let last, let bytes):
      sector < last ? count : sector == last ? min(bytes, count) : 0
    }
  }
}
