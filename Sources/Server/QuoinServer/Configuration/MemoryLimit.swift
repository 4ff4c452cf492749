/// The memory use at which a node rejects writes that add data.
enum MemoryLimit: Hashable, Sendable {
  case bytes(UInt64)
  /// A percentage of the host's memory or of the node's cgroup limit.
  case percent(UInt64)

  static let expected = "a size such as 2GiB or 800MiB, or a percentage of total memory such as 50%"

  init?(_ text: String) {
    let digits = text.prefix { $0.isASCII && $0.isNumber }
    guard let number = UInt64(digits), number > 0 else { return nil }
    let shifts = ["": 0, "KiB": 10, "MiB": 20, "GiB": 30, "K": 10, "M": 20, "G": 30]
    let unit = String(text.dropFirst(digits.count))
    if unit == "%" {
      guard number <= 100 else { return nil }
      self = .percent(number)
    } else {
      guard let shift = shifts[unit], number <= 1 << (50 - shift) else { return nil }
      self = .bytes(number << shift)
    }
  }

  func bytes(of total: UInt64) -> UInt64 {
    switch self {
    case .bytes(let bytes): bytes
    case .percent(let percent): total / 100 * percent
    }
  }
}
