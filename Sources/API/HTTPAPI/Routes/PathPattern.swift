internal import BinaryCodec

/// A route's path template, with at most one parameter.
struct PathPattern: Sendable, CustomStringConvertible {
  private enum ParameterKind {
    case none
    /// Matches one path segment.
    case segment
    /// Matches the rest of the path, up to the template's suffix if it has one.
    case rest
  }

  let description: String
  private let head: [UInt8]
  private let tail: [UInt8]
  private let parameterKind: ParameterKind

  init(_ text: String) {
    description = text
    let bytes = Array(text.utf8)
    guard let open = bytes.firstIndex(of: UInt8(ascii: "{")),
      let close = bytes.firstIndex(of: UInt8(ascii: "}"))
    else {
      (head, tail, parameterKind) = (bytes, [], .none)
      return
    }
    (head, tail) = (Array(bytes[..<open]), Array(bytes[(close + 1)...]))
    parameterKind = bytes[open...close].elementsEqual("{key}".utf8) ? .rest : .segment
  }

  /// The name in braces, if the pattern has one.
  var parameterName: String? {
    let braced = description.utf8.dropFirst(head.count).dropLast(tail.count)
    return parameterKind == .none ? nil : String(braced.dropFirst().dropLast())
  }

  /// Whether the parameter is a key, which must not be empty.
  var hasKeyParameter: Bool { parameterKind == .rest }
  var endsWithKey: Bool { hasKeyParameter && tail.isEmpty }

  /// Returns the parameter's value in `path` (empty if the template has no parameter), or nil if
  /// the path does not match.
  func match(in path: Bytes) -> Bytes? {
    guard path.starts(with: head) else { return nil }
    let rest = path.dropFirst(head.count)
    switch parameterKind {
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
