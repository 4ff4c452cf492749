/// A bit set of pending operations. The search assigns each pending operation a bit position,
/// called its slot.
///
/// The first 64 bits are stored inline and the others in `rest`. `rest` never ends in a zero word,
/// so that equal sets compare equal.
struct PendingOperationBitSet: Hashable, Sendable {
  private var first: UInt64 = 0
  private var rest: [UInt64] = []

  func contains(_ slot: Int) -> Bool {
    guard slot >= 64 else { return first & (1 << UInt64(slot)) != 0 }
    let word = slot / 64 - 1
    return word < rest.count && rest[word] & (1 << UInt64(slot % 64)) != 0
  }

  mutating func insert(_ slot: Int) {
    guard slot >= 64 else {
      first |= 1 << UInt64(slot)
      return
    }
    let word = slot / 64 - 1
    while rest.count <= word { rest.append(0) }
    rest[word] |= 1 << UInt64(slot % 64)
  }

  mutating func remove(_ slot: Int) {
    guard slot >= 64 else {
      first &= ~(1 << UInt64(slot))
      return
    }
    let word = slot / 64 - 1
    guard word < rest.count else { return }
    rest[word] &= ~(1 << UInt64(slot % 64))
    while rest.last == 0 { rest.removeLast() }
  }

  func isSubset(of other: PendingOperationBitSet) -> Bool {
    guard first & ~other.first == 0, rest.count <= other.rest.count else { return false }
    for word in rest.indices where rest[word] & ~other.rest[word] != 0 { return false }
    return true
  }

  var count: Int {
    rest.reduce(first.nonzeroBitCount) { $0 + $1.nonzeroBitCount }
  }
}
