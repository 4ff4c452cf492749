/// Finds function bodies in Swift source, parsing just enough to replace a whole body.
struct FunctionBodyLocator {
  private struct BracePair {
    let open: Int
    var close: Int
    let isType: Bool
    let parent: Int?
  }

  private let source: [UInt8]
  private var braces: [BracePair] = []

  init(_ source: [UInt8]) {
    self.source = source
    var masker = CommentAndStringMasker(source)
    let code = masker.masked()
    var open: [Int] = []
    var header = 0
    for (index, byte) in code.enumerated() {
      switch byte {
      case UInt8(ascii: "{"):
        braces.append(
          BracePair(
            open: index, close: code.count, isType: Self.declaresType(code[header..<index]),
            parent: open.last))
        open.append(braces.count - 1)
        header = index + 1
      case UInt8(ascii: "}"):
        if let last = open.popLast() { braces[last].close = index }
        header = index + 1
      case _: break
      }
    }
  }

  /// The body, without braces, of the outermost function, initializer or accessor that contains
  /// `range`. Nil if there is none.
  func body(around range: Range<Int>) -> Range<Int>? {
    let around = braces.filter { $0.open < range.lowerBound && range.upperBound <= $0.close }
    guard let body = around.first(where: { !$0.isType }) else { return nil }
    let inside = body.open + 1..<body.close
    let first = Self.words(source[inside]).first
    return first.map { Self.accessors.contains($0) } == true ? nil : inside
  }

  private static let typeKeywords = ["struct", "class", "enum", "extension", "protocol", "actor"]
  private static let memberKeywords = ["func", "init", "subscript", "var", "let"]
  private static let accessors = ["get", "set", "willSet", "didSet"]

  // Whether `header`, the text before an opening brace, declares a type. The last declaration
  // keyword in it decides.
  private static func declaresType(_ header: ArraySlice<UInt8>) -> Bool {
    let keyword = words(header).last { typeKeywords.contains($0) || memberKeywords.contains($0) }
    return keyword.map(typeKeywords.contains) ?? false
  }

  private static func words(_ code: ArraySlice<UInt8>) -> [String] {
    String(decoding: code, as: UTF8.self)
      .split { !$0.isLetter && !$0.isNumber && $0 != "_" }.map(String.init)
  }
}
