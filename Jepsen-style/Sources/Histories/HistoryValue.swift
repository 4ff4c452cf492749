/// A value in a history: the types common to JSON and EDN, plus EDN keywords.
///
/// Maps preserve their order, so that output is deterministic. EDN sets are read as lists, and each
/// checker decides whether order matters.
public enum HistoryValue: Hashable, Sendable {
  /// JSON `null` or EDN `nil`. Represents an absent or unknown value, such as that of a key that
  /// was never written.
  case null
  case boolean(Bool)
  case integer(Int64)
  case decimal(Double)
  case text(String)
  /// EDN `:name`, without the colon. JSON has no keywords and writes it as text.
  case keyword(String)
  case list([HistoryValue])
  case map([Entry])

  /// A key-value pair of a map.
  public struct Entry: Hashable, Sendable {
    public var key: HistoryValue
    public var value: HistoryValue

    public init(_ key: HistoryValue, _ value: HistoryValue) {
      self.key = key
      self.value = value
    }
  }

  /// The string of a text or keyword value. JSON uses text where EDN uses keywords.
  public var word: String? {
    switch self {
    case .text(let word), .keyword(let word): word
    case .null, .boolean, .integer, .decimal, .list, .map: nil
    }
  }

  public var integer: Int64? {
    if case .integer(let number) = self { number } else { nil }
  }

  public var list: [HistoryValue]? {
    if case .list(let items) = self { items } else { nil }
  }

  public var map: [Entry]? {
    if case .map(let entries) = self { entries } else { nil }
  }
}

extension HistoryValue: CustomStringConvertible {
  /// The value as EDN, on one line.
  public var description: String {
    var text = EDNWriter()
    text.append(self)
    return String(decoding: text.bytes, as: UTF8.self)
  }
}
