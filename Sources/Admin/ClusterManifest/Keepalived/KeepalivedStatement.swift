/// A line of a keepalived.conf, with its block if it has one. It records which of its words the
/// translation has used, so that everything else gets a note without anyone having to remember it.
final class KeepalivedStatement {
  let file: String
  let line: Int
  /// The position among the lines of all files.
  let order: Int
  let words: [String]
  var lastLine: Int
  private(set) var children: [KeepalivedStatement] = []
  private var byKeyword: [String: [KeepalivedStatement]] = [:]
  private var usedWords = 0
  private var isSkipped = false
  private var recorded: [KeepalivedNote] = []

  init(_ words: [String], file: String, line: Int, order: Int) {
    (self.words, self.file, self.line, self.order, lastLine) = (words, file, line, order, line)
  }

  var keyword: String { words.first ?? "" }

  func append(_ child: KeepalivedStatement) {
    children.append(child)
    byKeyword[child.keyword, default: []].append(child)
  }

  /// Returns a word, and counts it and the words before it as used.
  @discardableResult
  func use(_ index: Int) -> String? {
    usedWords = max(usedWords, index + 1)
    return words.dropFirst(index).first
  }

  func all(_ keywords: String...) -> [KeepalivedStatement] { all(keywords) }

  private func all(_ keywords: [String]) -> [KeepalivedStatement] {
    keywords.flatMap { byKeyword[$0] ?? [] }.sorted { $0.order < $1.order }
  }

  /// The last of these settings, which overrides the others.
  func setting(_ keywords: String...) -> KeepalivedStatement? {
    let last = keywords.compactMap { byKeyword[$0]?.last }.max { $0.order < $1.order }
    guard let last, last.usedWords == 0 else { return last }
    for other in all(keywords).dropLast() { other.skip("a later line overrides it", .unneeded) }
    return last
  }

  /// The lines of all blocks with these keywords.
  func entries(_ keywords: String...) -> [KeepalivedStatement] {
    all(keywords).flatMap { block in
      block.use(0)
      return block.children
    }
  }

  func note(_ reason: String, _ kind: KeepalivedNote.Kind = .changed) {
    recorded.append(makeNote(reason, kind, lines: line...line))
  }

  /// Reports the whole block with one note.
  func skip(_ reason: String, _ kind: KeepalivedNote.Kind = .untranslated) {
    recorded.append(makeNote(reason, kind, lines: line...max(line, lastLine)))
    isSkipped = true
  }

  /// Like `skip`, but the block's lines still get their own notes, one of which names the cause.
  func reject(_ reason: String) {
    usedWords = words.count
    recorded.append(makeNote(reason, .untranslated, lines: line...max(line, lastLine)))
  }

  private func makeNote(_ reason: String, _ kind: KeepalivedNote.Kind, lines: ClosedRange<Int>)
    -> KeepalivedNote
  {
    let isKeyword =
      keyword.first?.isLetter == true && keyword.count <= 40
      && keyword.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0)) }
    return KeepalivedNote(
      file: file, lines: lines, kind: kind, keyword: isKeyword ? keyword : "", reason: reason)
  }

  /// The recorded notes, and one for each part that was not used.
  func finish() -> [(order: Int, note: KeepalivedNote)] {
    if !isSkipped, usedWords == 0 {
      let (kind, reason) = KeepalivedNote.reason(forSkipping: keyword)
      skip(reason, kind)
    } else if !isSkipped, usedWords < words.count {
      note("word \(usedWords + 1) and the rest of the line are left out", .untranslated)
    }
    if !isSkipped, words.contains(where: { $0.hasPrefix("$") || $0.contains("${") }) {
      note("a parameter in this line is not defined; correct the result by hand", .action)
    }
    return recorded.map { (order, $0) } + (isSkipped ? [] : children.flatMap { $0.finish() })
  }
}
