import Histories

/// Maps history values to integers, which are cheap to compare. Null is always 0.
struct ValueInterner: Sendable {
  static let null: Int32 = 0

  private var numbers: [HistoryValue: Int32] = [.null: null]
  private(set) var values: [HistoryValue] = [.null]

  mutating func number(of value: HistoryValue) -> Int32 {
    if let number = numbers[value] { return number }
    let number = Int32(values.count)
    numbers[value] = number
    values.append(value)
    return number
  }
}
