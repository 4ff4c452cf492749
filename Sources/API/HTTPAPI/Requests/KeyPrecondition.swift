internal import ClientProtocol

/// An HTTP precondition on a key (RFC 9110, section 13.1). A key's entity tag is its mod revision.
enum KeyPrecondition {
  /// The key must exist (`If-Match: *`).
  case exists
  /// The key must not exist (`If-None-Match: *`).
  case absent
  /// The key must have this mod revision (`If-Match: REVISION`).
  case isAt(Revision)
  /// `If-None-Match: REVISION, …`. Always satisfied by a key that does not exist.
  case isNotAt([Revision])

  /// - Parameter revision: The key's mod revision, or nil if the key does not exist.
  func isSatisfied(at revision: Revision?) -> Bool {
    switch self {
    case .exists: revision != nil
    case .absent: revision == nil
    case .isAt(let wanted): revision == wanted
    case .isNotAt(let known): !known.contains { $0 == revision }
    }
  }
}

extension Span<UInt8> {
  /// Parses a revision, either bare or as an entity tag. Compressing proxies mark the tag as weak
  /// or append the content coding; both forms are accepted.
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
