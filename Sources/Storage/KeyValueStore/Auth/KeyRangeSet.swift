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
}

/// A union of key ranges, stored as sorted, disjoint, non-adjacent spans.
struct KeyRangeSet: Sendable {
  private var spans: [KeySpan] = []

  init(_ ranges: some Sequence<KeyRange>) {
    let sorted = ranges.map { KeySpan($0) }.filter { !$0.isEmpty }
      .sorted { $0.low.lexicographicallyPrecedes($1.low) }
    for span in sorted {
      guard let last = spans.last, let end = last.high,
        end.lexicographicallyPrecedes(span.low)
      else {
        extend(by: span)
        continue
      }
      spans.append(span)
    }
  }

  /// Merges `span` into the last stored span, or appends `span` if the set is empty. The two spans
  /// must touch or overlap.
  private mutating func extend(by span: KeySpan) {
    guard let last = spans.popLast() else { return spans.append(span) }
    var merged = last
    if let end = last.high, span.high.map({ end.lexicographicallyPrecedes($0) }) ?? true {
      merged.high = span.high
    }
    spans.append(merged)
  }

  /// The span that holds `key`.
  func span(containing key: Bytes) -> KeySpan? {
    var (low, high) = (0, spans.count)
    while low < high {
      let middle = (low + high) / 2
      if key.lexicographicallyPrecedes(spans[middle].low) {
        high = middle
      } else {
        low = middle + 1
      }
    }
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
