internal import BinaryCodec
internal import ClientProtocol

/// Builds an HTTP request target: a URL path and its query string.
struct URLBuilder {
  private(set) var text: String
  private var hasQuery = false

  init(_ path: String) { text = path }

  /// `path/` followed by `key` as one percent-encoded segment.
  init(_ path: String, key: Bytes) { text = path + "/" + Self.percentEncoded(key) }

  init(_ path: String, name: String) { self.init(path, key: Array(name.utf8)[...]) }

  mutating func add(_ name: String, _ value: String) {
    text += (hasQuery ? "&" : "?") + name + "=" + value
    hasQuery = true
  }
  mutating func add(_ name: String, bytes: Bytes) { add(name, Self.percentEncoded(bytes)) }
  mutating func add(_ name: String, _ number: UInt64) { add(name, String(number)) }

  /// Adds the query parameters for a key range. A single key is encoded as the range that ends at
  /// its immediate successor.
  mutating func add(_ range: KeyRange) {
    switch range.end {
    case .unbounded where range.start.isEmpty: add("prefix", "")
    case .unbounded: add("start", bytes: range.start)
    case .before(let end):
      if range == .prefix(range.start) { return add("prefix", bytes: range.start) }
      add("start", bytes: range.start)
      add("end", bytes: end)
    case .single:
      add("start", bytes: range.start)
      add("end", bytes: range.start + [0])
    }
  }

  mutating func add(_ consistency: Consistency) {
    switch consistency {
    case .linearizable: break
    case .lease: add("consistency", "lease")
    case .stale: add("consistency", "stale")
    }
  }

  /// Percent-encodes every byte except the unreserved characters of RFC 3986 §2.3.
  static func percentEncoded(_ bytes: Bytes) -> String {
    let digits = Array("0123456789ABCDEF".utf8)
    var text: [UInt8] = []
    text.reserveCapacity(bytes.count + 16)
    for byte in bytes {
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
        UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."),
        UInt8(ascii: "_"), UInt8(ascii: "~"):
        text.append(byte)
      default:
        text.append(UInt8(ascii: "%"))
        text.append(digits[Int(byte >> 4)])
        text.append(digits[Int(byte & 15)])
      }
    }
    return String(decoding: text, as: UTF8.self)
  }
}

extension KeyRange {
  /// The form of this range to send in a delete request. The server rejects an empty prefix or
  /// start as a likely mistake, so the range starts at the smallest key instead.
  var forDeletion: KeyRange {
    start.isEmpty && end != .single ? KeyRange(start: [0], end: end) : self
  }

  /// Returns the part of the range that remains after the key `after` in the given order, for
  /// reading the next page. `after` may lie outside the range.
  func following(_ after: Bytes?, _ order: RangeQuery.Order) -> KeyRange {
    guard let after else { return self }
    switch (order, end) {
    case (.ascending, _) where after.lexicographicallyPrecedes(start): return self
    case (.descending, .single) where start.lexicographicallyPrecedes(after): return self
    case (_, .single): return KeyRange(start: start, end: .before(start))
    // A key's immediate successor is that key followed by a zero byte.
    case (.ascending, _): return KeyRange(start: after + [0], end: end)
    case (.descending, .before(let end)) where end.lexicographicallyPrecedes(after): return self
    case (.descending, _): return KeyRange(start: start, end: .before(after))
    }
  }
}
