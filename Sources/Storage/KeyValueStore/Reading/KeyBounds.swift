internal import BinaryCodec
internal import ClientProtocol

/// A half-open range of tree positions. A nil `high` means unbounded.
struct KeyBounds {
  var low: KeyPosition
  var high: KeyPosition?

  func contains(_ key: UnsafeRawBufferPointer) -> Bool {
    let position = KeyPosition(key)
    guard !position.precedes(low) else { return false }
    return high.map { position.precedes($0) } ?? true
  }
}

extension KeyRange {
  /// Calls `body` with the range's bounds, which are valid only during the call.
  func withBounds<Result>(_ body: (KeyBounds) -> Result) -> Result {
    start.withUnsafeBytes { first in
      switch end {
      case .single:
        body(KeyBounds(low: KeyPosition(first), high: KeyPosition(first, revision: .max)))
      case .before(let bound):
        bound.withUnsafeBytes { body(KeyBounds(low: KeyPosition(first), high: KeyPosition($0))) }
      case .unbounded: body(KeyBounds(low: KeyPosition(first), high: nil))
      }
    }
  }
}

extension RangeQuery {
  /// Calls `body` with the bounds of the whole range and of the part remaining after the pagination
  /// cursor.
  func withBounds<Result>(_ body: (_ range: KeyBounds, _ rest: KeyBounds) -> Result) -> Result {
    range.withBounds { range in
      guard let after else { return body(range, range) }
      return after.withUnsafeBytes { key in
        var rest = range
        switch order {
        case .ascending:
          let afterKey = KeyPosition(key, revision: .max)
          if rest.low.precedes(afterKey) { rest.low = afterKey }
        case .descending:
          let before = KeyPosition(key)
          if rest.high.map({ before.precedes($0) }) ?? true { rest.high = before }
        }
        return body(range, rest)
      }
    }
  }
}

extension TreeCursor {
  /// Creates a cursor at the first record within `bounds`, in the given sort order. If there is no
  /// such record, the cursor may point to a record outside `bounds`.
  init(_ tree: KeyValueBTree, in bounds: KeyBounds, order: RangeQuery.Order) {
    switch order {
    case .ascending: self.init(tree, from: bounds.low)
    case .descending: self.init(tree, before: bounds.high)
    }
  }

  mutating func step(_ order: RangeQuery.Order) {
    switch order {
    case .ascending: advance()
    case .descending: retreat()
    }
  }
}
