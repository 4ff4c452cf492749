internal import ClientProtocol

/// What must hold of a key (RFC 9110, section 13.1). Its entity tag is the revision of its last
/// put.
enum Condition {
  /// `If-Match: *`
  case exists
  /// `If-None-Match: *`
  case absent
  /// `If-Match: REVISION`
  case isAt(Revision)
  /// `If-None-Match: REVISION, …`; a key that does not exist is at none.
  case isNotAt([Revision])

  /// Whether it holds of a key that was put last at `revision`; nil: it does not exist.
  func holds(at revision: Revision?) -> Bool {
    switch self {
    case .exists: revision != nil
    case .absent: revision == nil
    case .isAt(let wanted): revision == wanted
    case .isNotAt(let known): !known.contains { $0 == revision }
    }
  }
}

extension Span<UInt8> {
  /// A revision: bare, or as the entity tag that a get answers with. Proxies that compress an
  /// answer mark its tag as weak, or append the coding; it names the same revision.
  var revision: Revision? {
    let isWeak = count > 2 && self[0] == UInt8(ascii: "W") && self[1] == UInt8(ascii: "/")
    let tag = isWeak ? extracting(2..<count) : self
    let quote = UInt8(ascii: "\"")
    guard tag.count >= 2, tag[0] == quote, tag[tag.count - 1] == quote else {
      return isWeak ? nil : decimal.map { Revision($0) }
    }
    let inner = tag.extracting(1..<(tag.count - 1))
    let coding = inner.firstIndex(of: UInt8(ascii: "-")) ?? inner.count
    return inner.extracting(0..<coding).decimal.map { Revision($0) }
  }
}
