import Determinism

/// The memory use at which a node rejects writes that add data.
enum MemoryLimit: Hashable, Sendable {
  case bytes(UInt64)
  /// A percentage of the host's memory or of the node's cgroup limit.
  case percent(UInt64)

  static let expected = "a size such as 2GiB or 800MiB, or a percentage of total memory such as 50%"

  init?(_ text: String) {
    if text.hasSuffix("%") {
      let digits = text.dropLast()
      guard digits.first != "+", let number = UInt64(digits), 1...100 ~= number else { return nil }
      self = .percent(number)
    } else {
      guard let bytes = SizeText.bytes(text), bytes > 0 else { return nil }
      self = .bytes(bytes)
    }
  }

  func bytes(of total: UInt64) -> UInt64 {
    switch self {
    case .bytes(let bytes): bytes
    case .percent(let percent): total / 100 * percent
    }
  }
}
