/// Why a text is not one valid YAML document. The description never quotes a value, which may be a
/// password.
package enum YAMLError: Error, Equatable, CustomStringConvertible {
  case syntax(String, line: Int, column: Int)
  case forbiddenCharacter(String, line: Int)
  case undefinedAlias(line: Int, column: Int)
  case secondDocument(line: Int, column: Int)
  /// `line` is that of the key's first occurrence.
  case repeatedKey(String, line: Int)
  case invalidMerge(line: Int)
  case exceeds(YAMLBounds, line: Int)
  case unsupportedTag(String, line: Int)

  package var description: String {
    switch self {
    case .syntax(let problem, let line, let column):
      "invalid YAML at line \(line), column \(column): \(problem)"
    case .forbiddenCharacter(let problem, let line): "invalid YAML at line \(line): \(problem)"
    case .undefinedAlias(let line, let column):
      "invalid YAML at line \(line), column \(column): found undefined alias"
    case .secondDocument(let line, let column):
      "invalid YAML at line \(line), column \(column): found another document"
    case .repeatedKey(let key, let line):
      "invalid YAML at line \(line): the key \(key) is repeated"
    case .invalidMerge(let line): "line \(line): << must refer to `key: value` pairs"
    case .exceeds(let bounds, let line): "line \(line): \(bounds.problem)"
    case .unsupportedTag(let problem, let line): "line \(line): \(problem)"
    }
  }
}
