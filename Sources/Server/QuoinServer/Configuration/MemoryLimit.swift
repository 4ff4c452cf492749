/// How much memory a node may take before it refuses to take in more.
enum MemoryLimit: Hashable, Sendable {
  case bytes(UInt64)
  /// Percent of what the machine has, or the control group that the node runs in.
  case share(UInt64)

  static let expected = "a size such as 2GiB or 800MiB, or a percentage of total memory such as 50%"

  init?(_ text: String) {
    let digits = text.prefix { $0.isASCII && $0.isNumber }
    guard let number = UInt64(digits), number > 0 else { return nil }
    let shifts = ["": 0, "KiB": 10, "MiB": 20, "GiB": 30, "K": 10, "M": 20, "G": 30]
    let unit = String(text.dropFirst(digits.count))
    if unit == "%" {
      guard number <= 100 else { return nil }
      self = .share(number)
    } else {
      guard let shift = shifts[unit], number <= 1 << (50 - shift) else { return nil }
      self = .bytes(number << shift)
    }
  }

  func bytes(of all: UInt64) -> UInt64 {
    switch self {
    case .bytes(let bytes): bytes
    case .share(let percent): all / 100 * percent
    }
  }
}
