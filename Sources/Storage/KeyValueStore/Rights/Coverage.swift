internal import BinaryCodec
internal import ClientProtocol

/// The keys from `low` up to but without `high`; nil: all from there on.
struct KeySpan: Hashable, Sendable {
  var low: Bytes
  var high: Bytes?

  init(_ range: KeyRange) {
    low = range.start
    switch range.end {
    // No key lies between one and the same with a zero byte behind it.
    case .single: high = range.start + [0]
    case .before(let bound): high = bound
    case .unbounded: high = nil
    }
  }

  var isEmpty: Bool { high.map { !low.lexicographicallyPrecedes($0) } ?? false }
}

/// All keys of some ranges, as spans that neither meet nor overlap.
struct Coverage: Sendable {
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

  /// The last span meets this one, or there is none yet.
  private mutating func extend(by span: KeySpan) {
    guard let last = spans.popLast() else { return spans.append(span) }
    var whole = last
    if let end = last.high, span.high.map({ end.lexicographicallyPrecedes($0) }) ?? true {
      whole.high = span.high
    }
    spans.append(whole)
  }

  /// The span that holds `key`.
  func span(around key: Bytes) -> KeySpan? {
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

extension [Coverage] {
  /// Whether every key of a range is in one of them, whether it exists or not.
  func cover(_ range: KeyRange) -> Bool {
    let wanted = KeySpan(range)
    guard !wanted.isEmpty else { return true }
    var place = wanted.low
    while true {
      var (isCovered, reach) = (false, Bytes())
      for coverage in self {
        guard let span = coverage.span(around: place) else { continue }
        guard let end = span.high else { return true }
        if reach.lexicographicallyPrecedes(end) { reach = end }
        isCovered = true
      }
      guard isCovered else { return false }
      if let high = wanted.high, !reach.lexicographicallyPrecedes(high) { return true }
      place = reach
    }
  }
}
