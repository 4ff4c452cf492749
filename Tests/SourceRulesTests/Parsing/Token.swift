/// A word or punctuation character of source code, with its one-based line number.
struct Token: Equatable {
  let text: String
  let line: Int
  let isWord: Bool
  /// Whether the token follows the previous one without whitespace.
  let isAttached: Bool

  /// Splits `lines` into tokens. Comments and string literals must already be removed.
  static func tokens(of lines: [String]) -> [Token] {
    var tokens: [Token] = []
    for (number, line) in zip(1..., lines) {
      var rest = line[...]
      var isAttached = false
      while let first = rest.first {
        if first.isWhitespace {
          rest.removeFirst()
          isAttached = false
          continue
        }
        let word = rest.prefix { $0.isLetter || $0.isNumber || $0 == "_" }
        let text = word.isEmpty ? rest.prefix(1) : word
        tokens.append(
          Token(
            text: String(text), line: number, isWord: !word.isEmpty, isAttached: isAttached))
        rest = rest.dropFirst(text.count)
        isAttached = true
      }
    }
    return tokens
  }
}

extension Token {
  /// Returns the words of a line, ignoring punctuation.
  static func words(of line: String) -> [String] {
    tokens(of: [line]).filter(\.isWord).map(\.text)
  }
}

extension [Token] {
  func precedes(_ index: Int, _ text: String) -> Bool {
    index > 0 && self[index - 1].text == text
  }

  /// Whether the tokens directly after `index` match `texts`, in order.
  func follows(_ index: Int, _ texts: String...) -> Bool {
    self[(index + 1)...].prefix(texts.count).map(\.text) == texts
  }
}
