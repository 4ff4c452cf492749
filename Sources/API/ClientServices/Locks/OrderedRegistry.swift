internal import Determinism

/// An ordered map for objects and closures, which `ChunkedMap` cannot hold as they are not
/// `Sendable`.
struct OrderedRegistry<Key: Comparable & Sendable, Value> {
  private var slots = ChunkedMap<Key, Int>()
  private var values: [Value?] = []
  private var freeSlots: [Int] = []

  var first: (key: Key, value: Value)? {
    slots.firstEntry.flatMap { key, slot in values[slot].map { (key, $0) } }
  }

  subscript(key: Key) -> Value? {
    get { slots[key].flatMap { values[$0] } }
    set {
      if let slot = slots.remove(key) {
        values[slot] = nil
        freeSlots.append(slot)
      }
      guard let newValue else { return }
      let slot = freeSlots.popLast() ?? values.count
      if slot == values.count { values.append(newValue) } else { values[slot] = newValue }
      slots[key] = slot
    }
  }
}

extension ChunkedMap {
  var firstEntry: (key: Key, value: Value)? {
    var entry: (Key, Value)?
    visit {
      entry = ($0, $1)
      return false
    }
    return entry
  }
}
