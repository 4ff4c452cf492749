/// Assigns each distinct value a sequential 32-bit ID, which is cheap to compare, hash and store.
struct InternTable<Value: Hashable> {
  private var numbers: [Value: UInt32] = [:]
  private(set) var values: [Value] = []

  var count: Int { values.count }

  subscript(number: UInt32) -> Value { values[Int(number)] }

  mutating func number(of value: Value) -> UInt32 {
    if let known = numbers[value] { return known }
    let number = UInt32(values.count)
    numbers[value] = number
    values.append(value)
    return number
  }
}

/// A memoization table keyed by a pair of interned IDs.
struct PairMemoTable<Value> {
  private var values: [UInt64: Value] = [:]

  subscript(a: UInt32, b: UInt32) -> Value? {
    get { values[UInt64(a) << 32 | UInt64(b)] }
    set { values[UInt64(a) << 32 | UInt64(b)] = newValue }
  }
}
