/// Inserts mutants into a source file so that one can be selected at run time.
///
/// Each mutated function body becomes a `switch` on the active mutant. Each case contains a
/// modified copy of the body, and the default case contains the original. Mutants that change the
/// same lines therefore do not conflict, and a mutant can change anything inside a function.
struct MutantInstrumenter {
  private struct SourceMutation {
    let number: Int
    let range: Range<Int>
    let replacement: String
  }
  private struct FunctionBody {
    let range: Range<Int>
    var changes: [SourceMutation] = []
  }

  private let path: String
  private let source: [UInt8]
  private let locator: FunctionBodyLocator
  private var bodies: [FunctionBody] = []

  private init(_ path: String, _ source: String) {
    self.path = path
    self.source = Array(source.utf8)
    locator = FunctionBodyLocator(self.source)
  }

  /// Returns the source text with the mutants inserted.
  /// - Parameters:
  ///   - path: The source file's path, relative to the package root.
  ///   - mutants: Each mutant and the number that enables it. 0 is reserved for no mutant.
  static func instrument(
    _ path: String, _ source: String, _ mutants: [(number: Int, mutant: Mutant)]
  ) throws(MutantError) -> String {
    var instrumenter = MutantInstrumenter(path, source)
    for (number, mutant) in mutants {
      for hunk in mutant.hunks where hunk.source == path {
        try instrumenter.add(hunk, of: mutant, number)
      }
    }
    return instrumenter.instrumented()
  }

  private mutating func add(
    _ hunk: Mutant.Hunk, of mutant: Mutant, _ number: Int
  ) throws(MutantError) {
    let first = String(hunk.original.prefix { $0 != "\n" })
    let occurrences = occurrences(of: Array(hunk.original.utf8))
    guard let range = occurrences.first, occurrences.count == 1 else {
      throw .lines(
        mutant: mutant.name, source: path, first: first, occurrences: occurrences.count)
    }
    let change = Self.narrowed(
      SourceMutation(number: number, range: range, replacement: hunk.replacement), hunk)
    guard let body = locator.body(around: change.range) else {
      throw .outsideFunction(mutant: mutant.name, source: path, first: first)
    }
    if let known = bodies.firstIndex(where: { $0.range == body }) {
      bodies[known].changes.append(change)
    } else {
      bodies.append(FunctionBody(range: body, changes: [change]))
    }
  }

  // Narrows a change by dropping the prefix and suffix that the old and new text share. A change to
  // a one-line function then lies entirely inside the function's body.
  private static func narrowed(_ change: SourceMutation, _ hunk: Mutant.Hunk) -> SourceMutation {
    let (old, new) = (Array(hunk.original.utf8), Array(hunk.replacement.utf8))
    let shorterLength = min(old.count, new.count)
    var front = 0
    while front < shorterLength, old[front] == new[front] { front += 1 }
    var back = 0
    while back < shorterLength - front, old[old.count - 1 - back] == new[new.count - 1 - back] {
      back += 1
    }
    return SourceMutation(
      number: change.number,
      range: change.range.lowerBound + front..<change.range.upperBound - back,
      replacement: String(decoding: new[front..<new.count - back], as: UTF8.self))
  }

  /// The ranges at which these whole lines occur.
  private func occurrences(of lines: [UInt8]) -> [Range<Int>] {
    let newline = UInt8(ascii: "\n")
    return source.indices.compactMap { start in
      guard source[start] == lines[0], start == 0 || source[start - 1] == newline else {
        return nil
      }
      let end = start + lines.count
      guard end <= source.count, end == source.count || source[end] == newline else { return nil }
      return source[start..<end].elementsEqual(lines) ? start..<end : nil
    }
  }

  private func instrumented() -> String {
    var text = "internal import \(MutatedPackage.switchModule)\n"
    var done = 0
    for body in bodies.sorted(by: { $0.range.lowerBound < $1.range.lowerBound }) {
      text += string(done..<body.range.lowerBound) + "\nswitch activeMutant {\n"
      for number in Set(body.changes.map(\.number)).sorted() {
        text += "case \(number):\n" + variant(body, number) + "\n"
      }
      text += "default:\n" + string(body.range) + "\n}\n"
      done = body.range.upperBound
    }
    return text + string(done..<source.count)
  }

  private func variant(_ body: FunctionBody, _ number: Int) -> String {
    var text = ""
    var done = body.range.lowerBound
    let own = body.changes.filter { $0.number == number }
    for change in own.sorted(by: { $0.range.lowerBound < $1.range.lowerBound }) {
      text += string(done..<change.range.lowerBound) + change.replacement
      done = change.range.upperBound
    }
    text += string(done..<body.range.upperBound)
    let isEmpty = text.allSatisfy(\.isWhitespace)
    return isEmpty ? "break" : text
  }

  private func string(_ range: Range<Int>) -> String {
    String(decoding: source[range], as: UTF8.self)
  }
}
