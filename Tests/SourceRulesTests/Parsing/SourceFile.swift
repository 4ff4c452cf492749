/// A source file with the parsed views that the lint rules use.
struct SourceFile {
  /// The path relative to the repository root.
  let path: String
  let lines: [String]
  /// A copy of `lines` with comments and string literals replaced by spaces.
  let code: [String]
  /// A copy of `lines` with everything except comments replaced by spaces.
  let comments: [String]
  let tokens: [Token]
  let declarations: [Declaration]

  init(path: String, text: String) {
    self.path = path
    let bytes = [UInt8](text.utf8)
    let kinds = Lexer.kinds(of: bytes)
    func only(_ wanted: Lexer.ByteCategory) -> [String] {
      let newline = UInt8(ascii: "\n")
      let kept = zip(bytes, kinds).map { byte, kind in
        kind == wanted || byte == newline ? byte : UInt8(ascii: " ")
      }
      return Self.split(String(decoding: kept, as: UTF8.self))
    }
    lines = Self.split(text)
    code = only(.code)
    comments = only(.comment)
    tokens = Token.tokens(of: code)
    declarations = path.hasSuffix(".swift") ? DeclarationParser.declarations(in: tokens) : []
  }

  private static func split(_ text: String) -> [String] {
    var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    if lines.last == "" { lines.removeLast() }
    return lines
  }

  /// The file name without its directory and extension.
  var stem: String {
    let name = path.split(separator: "/").last ?? ""
    return String(name.prefix { $0 != "." })
  }

  /// The tokens of a Swift file, or none for other languages.
  var swiftTokens: [Token] { isSwift ? tokens : [] }

  var isSwift: Bool { path.hasSuffix(".swift") }
  var isTest: Bool { path.hasPrefix("Tests/") || path.contains("/Tests/") }

  /// The name of the file's module, or nil for a file outside `Sources`.
  var module: String? {
    let parts = path.split(separator: "/")
    return parts.count > 3 && parts[0] == "Sources" ? String(parts[2]) : nil
  }

  /// The imported modules and the line numbers of their imports.
  var imports: [(module: String, line: Int)] {
    declarations.filter { $0.keyword == "import" }
      .map { (String($0.name.prefix { $0 != "." }), $0.firstLine) }
  }
}
