internal import BinaryCodec
internal import ClientProtocol

/// The half-open key range `low ..< high`. A nil `high` means unbounded.
struct KeySpan: Hashable, Sendable {
  var low: Bytes
  var high: Bytes?

  init(_ range: KeyRange) {
    low = range.start
    switch range.end {
    // Appending a zero byte gives a key's immediate successor.
    case .single: high = range.start + [0]
    case .before(let bound): high = bound
    case .unbounded: high = nil
    }
  }

  var isEmpty: Bool { high.map { !low.lexicographicallyPrecedes($0) } ?? false }

  /// Orders spans by their start, and then by their end.
  func precedes(_ other: KeySpan) -> Bool {
    guard low == other.low else { return low.lexicographicallyPrecedes(other.low) }
    guard let high else { return false }
    return other.high.map { high.lexicographicallyPrecedes($0) } ?? true
  }

  /// Whether there is a gap between the end of this span and `key`.
  func ends(before key: Bytes) -> Bool { high?.lexicographicallyPrecedes(key) ?? false }
}

/// A union of key ranges, stored as sorted, disjoint, non-adjacent spans.
struct KeyRangeSet: Sendable {
  private var spans: [KeySpan] = []

  /// Adds a span that is not empty, and merges it with those that it touches.
  mutating func insert(_ span: KeySpan) {
    let touched = indexes(touching: span)
    var merged = span
    if let first = spans[touched].first, let last = spans[touched].last {
      if first.low.lexicographicallyPrecedes(span.low) { merged.low = first.low }
      if last.high.map(span.ends(before:)) ?? true { merged.high = last.high }
    }
    spans.replaceSubrange(touched, with: CollectionOfOne(merged))
  }

  /// Undoes the insertion of `span` by rebuilding the merged span that contains it.
  /// - Parameter remaining: returns the other inserted spans within a merged span.
  mutating func remove(_ span: KeySpan, remaining: (KeySpan) -> [KeySpan]) {
    let touched = indexes(touching: span)
    var rebuilt = KeyRangeSet()
    for part in spans[touched].flatMap(remaining) { rebuilt.insert(part) }
    spans.replaceSubrange(touched, with: rebuilt.spans)
  }

  private func indexes(touching span: KeySpan) -> Range<Int> {
    let first = spans.prefixCount { $0.ends(before: span.low) }
    return first..<spans.prefixCount { !span.ends(before: $0.low) }
  }

  func overlaps(_ range: KeyRange) -> Bool {
    let wanted = KeySpan(range)
    if wanted.isEmpty { return false }
    return spans[indexes(touching: wanted)].contains {
      $0.high != wanted.low && $0.low != wanted.high
    }
  }

  /// The span that holds `key`.
  func span(containing key: Bytes) -> KeySpan? {
    let low = spans.prefixCount { !key.lexicographicallyPrecedes($0.low) }
    guard low > 0 else { return nil }
    let span = spans[low - 1]
    return span.high.map { key.lexicographicallyPrecedes($0) } ?? true ? span : nil
  }
}

extension [KeyRangeSet] {
  /// Whether the sets together cover every possible key in `range`.
  func cover(_ range: KeyRange) -> Bool {
    let wanted = KeySpan(range)
    guard !wanted.isEmpty else { return true }
    var key = wanted.low
    while true {
      var (isCovered, coveredEnd) = (false, Bytes())
      for rangeSet in self {
        guard let span = rangeSet.span(containing: key) else { continue }
        guard let end = span.high else { return true }
        if coveredEnd.lexicographicallyPrecedes(end) { coveredEnd = end }
        isCovered = true
      }
      guard isCovered else { return false }
      if let high = wanted.high, !coveredEnd.lexicographicallyPrecedes(high) { return true }
      key = coveredEnd
    }
  }
}
