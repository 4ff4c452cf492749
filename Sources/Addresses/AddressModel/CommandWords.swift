/// The text form of a program and its arguments. Spaces separate words, and single or double quotes
/// group them. Nothing is escaped or expanded.
package enum CommandWords {
  /// Returns nil for an open quote, a control character, or an unquoted shell operator, whose
  /// author expects a shell that is not there.
  package static func split(_ text: Substring) -> [String]? {
    var words: [String] = []
    var (word, quote) = (String?.none, Unicode.Scalar?.none)
    for scalar in text.unicodeScalars {
      guard scalar.properties.generalCategory != .control else { return nil }
      if scalar == quote || quote == nil && (scalar == "'" || scalar == "\"") {
        (word, quote) = (word ?? "", quote == nil ? scalar : nil)
      } else if quote == nil, scalar == " " {
        if let done = word.take() { words.append(done) }
      } else if quote == nil, "|&;<>$`\\".unicodeScalars.contains(scalar) {
        return nil
      } else {
        word = (word ?? "") + String(scalar)
      }
    }
    return quote == nil ? words + (word.map { [$0] } ?? []) : nil
  }

  package static func quoted(_ word: String) -> String {
    let isPlain = word.allSatisfy {
      $0.isASCII && ($0.isLetter || $0.isNumber || "-_./:=@%+".contains($0))
    }
    if isPlain, !word.isEmpty { return word }
    return "'" + word.unicodeScalars.map { $0 == "'" ? #"'"'"'"# : String($0) }.joined() + "'"
  }
}
