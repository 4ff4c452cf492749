internal import BinaryCodec

/// The paths of a route, with a place for one name at most.
struct PathPattern: Sendable, CustomStringConvertible {
  private enum Place {
    case none
    /// One segment.
    case segment
    /// Everything up to the path's end, or to what the pattern has behind it.
    case rest
  }

  let description: String
  private let head: [UInt8]
  private let tail: [UInt8]
  private let place: Place

  init(_ text: String) {
    description = text
    let bytes = Array(text.utf8)
    guard let open = bytes.firstIndex(of: UInt8(ascii: "{")),
      let close = bytes.firstIndex(of: UInt8(ascii: "}"))
    else {
      (head, tail, place) = (bytes, [], .none)
      return
    }
    (head, tail) = (Array(bytes[..<open]), Array(bytes[(close + 1)...]))
    place = bytes[open...close].elementsEqual("{key}".utf8) ? .rest : .segment
  }

  /// The name in braces, if the pattern has one.
  var parameterName: String? {
    let braced = description.utf8.dropFirst(head.count).dropLast(tail.count)
    return place == .none ? nil : String(braced.dropFirst().dropLast())
  }

  /// Whether it names a key, which is never empty.
  var namesKey: Bool { place == .rest }
  var endsWithKey: Bool { namesKey && tail.isEmpty }

  /// What stands in `path` for the name, nothing where the pattern has none; nil when the path is
  /// another.
  func name(in path: Bytes) -> Bytes? {
    guard path.starts(with: head) else { return nil }
    let rest = path.dropFirst(head.count)
    switch place {
    case .none: return rest.isEmpty ? rest : nil
    case .rest:
      guard !tail.isEmpty else { return rest }
      return rest.suffix(tail.count).elementsEqual(tail) ? rest.dropLast(tail.count) : nil
    case .segment:
      let segment = rest.prefix { $0 != UInt8(ascii: "/") }
      return !segment.isEmpty && rest[segment.endIndex...].elementsEqual(tail) ? segment : nil
    }
  }
}
