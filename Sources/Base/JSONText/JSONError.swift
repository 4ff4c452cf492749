/// A JSON parsing error. Offsets are in bytes from the start of the text. The caller rejects the
/// whole document and reports the error to the sender.
public enum JSONError: Error, Equatable, Sendable {
  /// The text ends before the document does.
  case truncated
  /// The described token was expected at this offset.
  case expected(String, at: Int)
  /// A string holds bytes that are not UTF-8, or half a surrogate pair.
  case notUnicode(at: Int)
  /// A string holds a bare control character or an escape that JSON does not have.
  case badEscape(at: Int)
  /// The number does not fit the requested type.
  case outOfRange(at: Int)
  /// Nested deeper than `JSONScanner.depthLimit`.
  case tooDeep(at: Int)
  /// Text remains after the document.
  case trailing(at: Int)
}

extension JSONError: CustomStringConvertible {
  public var description: String {
    switch self {
    case .truncated: "the JSON text ends too early"
    case .expected(let what, let at): "expected \(what) at byte \(at)"
    case .notUnicode(let at): "not UTF-8 at byte \(at)"
    case .badEscape(let at): "control character or invalid escape sequence at byte \(at)"
    case .outOfRange(let at): "the number at byte \(at) is out of range"
    case .tooDeep(let at): "nested too deeply at byte \(at)"
    case .trailing(let at): "unexpected text after the JSON document at byte \(at)"
    }
  }
}
