/// Stores values in a reusable array with constant-time access by tag. A tag combines an array
/// index with a generation counter, so a stale tag does not match a reused element. Tags start at
/// 2^32.
struct GenerationalSlotMap<Value> {
  fileprivate struct Slot {
    var generation: UInt32 = 0
    var value: Value?
  }

  private var slots: [Slot] = []
  private var free: [Int] = []

  var count: Int { slots.count - free.count }

  mutating func add(_ value: Value) -> UInt64 {
    let index = free.popLast() ?? slots.count
    if index == slots.count { slots.append(Slot()) }
    // Skip generation 0, which would produce tags below 2^32. Those are reserved for internal
    // request IDs.
    slots[index].generation = max(1, slots[index].generation &+ 1)
    slots[index].value = value
    return tag(at: index)
  }

  subscript(tag: UInt64) -> Value? { index(of: tag).flatMap { slots[$0].value } }

  /// Reads a part of a value without copying the rest.
  func read<Part>(_ tag: UInt64, _ part: (borrowing Value) -> Part?) -> Part? {
    guard let index = index(of: tag), let value = slots[index].value else { return nil }
    return part(value)
  }

  mutating func update(_ tag: UInt64, _ change: (inout Value?) -> Void) {
    if let index = index(of: tag) { change(&slots[index].value) }
  }

  mutating func remove(_ tag: UInt64) -> Value? {
    guard let index = index(of: tag), let value = slots[index].value.take() else { return nil }
    free.append(index)
    return value
  }

  /// Puts back the value that was removed last.
  mutating func restore(_ value: Value, as tag: UInt64) {
    let index = free.removeLast()
    precondition(
      self.tag(at: index) == tag, "GenerationalSlotMap: \(tag) was not the last to be removed")
    slots[index].value = value
  }

  var all: [(tag: UInt64, value: Value)] {
    slots.indices.compactMap { index in slots[index].value.map { (tag(at: index), $0) } }
  }

  private func tag(at index: Int) -> UInt64 {
    UInt64(slots[index].generation) << 32 | UInt64(index)
  }

  private func index(of tag: UInt64) -> Int? {
    let index = Int(tag & 0xffff_ffff)
    return index < slots.count && slots[index].generation == UInt32(tag >> 32) ? index : nil
  }
}

extension GenerationalSlotMap: Sendable where Value: Sendable {}
extension GenerationalSlotMap.Slot: Sendable where Value: Sendable {}
