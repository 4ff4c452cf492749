/// Translates the elements of a set or verdict map into ranges.
struct NFTablesSetParser {
  private typealias Element = FirewallRuleset.SetElement

  private var fields: [Range<Int>] = []
  private let isInterval: Bool
  private var complete: [Element] = []
  /// The kernel stores an interval of one field as two elements. The end has no action.
  private var boundaries: [(key: UInt128, action: FirewallRule.Action?)] = []
  private var catchAll: [Element] = []
  private var isUnderstood = true

  /// Nil if the fields do not make up the key, or if packets and time change the set's contents.
  init?(_ set: NFTablesAttributes, fieldLengths: [Int]) {
    // NFTA_SET_KEY_LEN; NFT_SET_TIMEOUT and NFT_SET_EVAL in NFTA_SET_FLAGS.
    guard let keyLength = set.number(5), !set.hasFlag(0x30, in: 3) else { return nil }
    isInterval = set.hasFlag(0x4, in: 3)
    var offset = 0
    for length in fieldLengths where offset < keyLength {
      fields.append(offset..<offset + length)
      offset += (length + 3) & ~3
    }
    guard let last = fields.last, (last.upperBound...offset).contains(keyLength) else { return nil }
  }

  /// NFTA_SET_ELEM_KEY (1), DATA (2), FLAGS (3), EXPR (7), KEY_END (10) and EXPRESSIONS (11).
  mutating func add(_ element: NFTablesAttributes, key: (FirewallReference) -> Int) {
    // A limit or quota decides whether its element matches.
    if element[11] != nil || !["", "counter"].contains(element.nested(7).text(1)) {
      isUnderstood = false
    }
    let action = element.verdict(2, key: key)
    if element.hasFlag(2, in: 3) {
      catchAll = [Element(ranges: [], action: action)]
      return
    }
    guard let low = element.data(1) else {
      isUnderstood = false
      return
    }
    if isInterval, fields.count == 1, element[10] == nil {
      boundaries.append((UInt128(leading: low), element.hasFlag(1, in: 3) ? nil : action))
    } else {
      let ranges = zip(split(low), split(element.data(10) ?? low)).map { $0...max($0, $1) }
      complete.append(Element(ranges: ranges, action: action))
    }
  }

  var elements: [FirewallRuleset.SetElement]? {
    guard isUnderstood else { return nil }
    let sorted = boundaries.sorted {
      ($0.key, $0.action == nil ? 0 : 1) < ($1.key, $1.action == nil ? 0 : 1)
    }
    let ends = sorted.dropFirst().map { $0.key &- 1 } + [.max]
    let intervals = zip(sorted, ends).compactMap { start, end in
      start.action.map { Element(ranges: [start.key...max(start.key, end)], action: $0) }
    }
    return complete + intervals + catchAll
  }

  private func split(_ key: ArraySlice<UInt8>) -> [UInt128] {
    fields.map { UInt128(leading: key.dropFirst($0.lowerBound).prefix($0.count)) }
  }
}
