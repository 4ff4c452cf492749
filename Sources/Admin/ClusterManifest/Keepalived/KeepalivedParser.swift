internal import AdminSupport

/// Reads a keepalived.conf into a tree, following keepalived.conf(5): comments, quotes, includes,
/// `$PARAMETER`s and `@ID` conditions. Braces may also share a line with what they enclose.
struct KeepalivedParser {
  let root = KeepalivedStatement([], file: "", line: 0, order: 0)
  /// The lines that were left out before they became part of the tree.
  private(set) var omitted: [KeepalivedStatement] = []
  private let files: KeepalivedFiles
  private let configID: String?
  private var openBlocks: [KeepalivedStatement] = []
  private var openFiles: [String] = []
  private var parameters: [Substring: Substring] = [:]
  private var (line, order, bytes, includes) = (0, 0, 0, 0)

  init(_ path: String, files: KeepalivedFiles, configID: String?) throws(CommandFailure) {
    (self.files, self.configID) = (files, configID)
    try parse(try files.read(path), of: path)
    guard let block = openBlocks.last else { return }
    throw CommandFailure("\(block.file):\(block.line): this block is never closed; add its }")
  }

  private var file: String { openFiles.last ?? "" }

  private func require(_ condition: Bool, _ problem: @autoclosure () -> String)
    throws(CommandFailure)
  {
    guard condition else { throw CommandFailure("\(file):\(line): \(problem())") }
  }

  private mutating func count(_ text: Substring) throws(CommandFailure) {
    bytes += text.utf8.count + 1
    try require(
      bytes <= Limits.keepalivedBytes && order < Limits.keepalivedLines,
      "with includes and parameters, the configuration exceeds \(Limits.keepalivedBytes) bytes or "
        + "\(Limits.keepalivedLines) lines; translate it in parts")
  }

  private mutating func statement(_ words: [String]) -> KeepalivedStatement {
    order += 1
    return KeepalivedStatement(words, file: file, line: line, order: order)
  }

  private mutating func omit(_ keyword: String, _ reason: String) {
    omitted.append(statement([keyword]))
    omitted.last?.skip(reason)
  }

  private mutating func parse(_ text: String, of path: String) throws(CommandFailure) {
    let outerLine = line
    openFiles.append(path)
    var (lines, pending) = (
      text.split(omittingEmptySubsequences: false, whereSeparator: \.endsLine), ""
    )
    lines.append("")
    for (number, raw) in zip(1..., lines) {
      if pending.isEmpty { line = number }
      try count(raw)
      try require(!raw.utf8.contains(0), "this is not a text file")
      pending += Self.withoutComment(raw)
      // Only the definition of a parameter can continue on the next line.
      if pending.hasPrefix("$"), pending.hasSuffix("\\") {
        pending.removeLast()
        pending += "\n"
      } else {
        try preprocess(exchange(&pending, with: "")[...], depth: 0)
      }
    }
    openFiles.removeLast()
    line = outerLine
  }

  private static func withoutComment(_ text: Substring) -> String {
    var (result, isQuoted, isEscaped) = ("", false, false)
    for character in text.drop(while: \.isWhitespace) {
      if !isQuoted, character == "#" || character == "!" {
        guard isEscaped else { break }
        result.removeLast()
      }
      if character == "\"", !isEscaped { isQuoted.toggle() }
      isEscaped = character == "\\" && !isEscaped
      result.append(character)
    }
    while result.last?.isWhitespace == true { result.removeLast() }
    return result
  }

  private mutating func preprocess(_ text: Substring, depth: Int) throws(CommandFailure) {
    try require(depth < Limits.depth, "a parameter refers to itself, or they are nested too deeply")
    try require(
      text.utf8.count <= Limits.keepalivedLineBytes,
      "the line has more than \(Limits.keepalivedLineBytes) bytes; shorten it")
    var text = text.drop(while: \.isWhitespace)
    if text.hasPrefix("@") {
      let condition = text.dropFirst().prefix { !$0.isWhitespace }
      guard (condition.trimmingPrefix("^") == configID?[...]) != condition.hasPrefix("^") else {
        return omit("", "its @ condition is false; --config-id selects a host's lines")
      }
      text = text[condition.endIndex...].drop(while: \.isWhitespace)
    }
    let name = text.dropFirst().prefix(while: \.isInName)
    if text.hasPrefix("$"), text[name.endIndex...].hasPrefix("=") {
      parameters[name] = text[name.endIndex...].dropFirst()
    } else if let expanded = try substituted(text) {
      for part in expanded.split(separator: "\n") { try preprocess(part, depth: depth + 1) }
    } else {
      try add(text)
    }
  }

  /// Replaces each defined `${NAME}`, and `$NAME` at the end of a word. Nil if there is none.
  private mutating func substituted(_ text: Substring) throws(CommandFailure) -> String? {
    var (result, rest) = (String?.none, text)
    for start in text.indices where text[start] == "$" {
      let isBraced = text[start...].hasPrefix("${")
      let name = text[start...].dropFirst(isBraced ? 2 : 1).prefix(while: \.isInName)
      let after = text[name.endIndex...]
      guard let value = parameters[name],
        isBraced ? after.first == "}" : after.first?.isWhitespace ?? true
      else { continue }
      try count(value)
      result = (result ?? "") + rest[..<start] + value
      rest = after.dropFirst(isBraced ? 1 : 0)
    }
    return result.map { $0 + rest }
  }

  private mutating func add(_ text: Substring) throws(CommandFailure) {
    let first = text.prefix { !$0.isWhitespace }
    if first.hasPrefix("include"), ["", "r", "m", "w", "b", "a"].contains(first.dropFirst(7)) {
      let pattern = text[first.endIndex...].drop(while: \.isWhitespace).filter { $0 != "\"" }
      return try include(String(pattern))
    }
    var (words, word, quote) = ([String](), String?.none, Character?.none)
    var previous: Character = " "
    // keepalived takes a lone apostrophe literally, as in a password.
    let hasSingleQuotes = text.count { $0 == "'" } > 1
    for character in String(text) + " " {
      defer { previous = previous == "\\" && character == "\\" ? " " : character }
      if let closing = quote {
        if character == closing, previous != "\\" { quote = nil }
        if quote != nil || closing == "}" { word?.append(character) }
      } else if character == "\"" || character == "'" && word == nil && hasSingleQuotes {
        (word, quote) = (word ?? "", character)
      } else if character == "{" && previous == "$" {
        // An undefined parameter stays in its word, and gets a note.
        word?.append(character)
        quote = "}"
      } else if character.isWhitespace || character == "{" || character == "}" {
        if let done = word.take() { words.append(done) }
        if !character.isWhitespace { try end(exchange(&words, with: []), at: character) }
      } else {
        word = (word ?? "") + String(character)
      }
    }
    try require(quote == nil, "a quote or ${ is not closed on this line")
    try end(words, at: nil)
  }

  private mutating func end(_ words: [String], at brace: Character?) throws(CommandFailure) {
    let parent = openBlocks.last ?? root
    if !words.isEmpty { parent.append(statement(words)) }
    if brace == "}" {
      try require(!openBlocks.isEmpty, "this } closes no block; remove it")
      if openBlocks.removeLast().file == file { parent.lastLine = line }
    } else if brace == "{" {
      let owner = parent.children.suffix(1).filter(\.children.isEmpty)
      try require(!owner.isEmpty, "this { follows no keyword")
      try require(openBlocks.count < Limits.depth, "blocks are nested too deeply; is a } missing?")
      openBlocks += owner
    }
  }

  private mutating func include(_ pattern: String) throws(CommandFailure) {
    try require(
      pattern.count(where: { "{*".contains($0) }) <= Limits.includeWildcards,
      "the pattern has more than \(Limits.includeWildcards) wildcards; use several include lines")
    // The directory's own name is no pattern.
    let directory = (file.lastIndex(of: "/").map { file[...$0] } ?? "")
      .map { "*?[{\\".contains($0) ? "\\\($0)" : "\($0)" }.joined()
    let paths = files.matching(pattern.hasPrefix("/") ? pattern : directory + pattern)
    includes += max(1, paths.count)
    try require(includes <= Limits.includes, "more than \(Limits.includes) files are included")
    if paths.isEmpty { omit("include", "no readable file matches \(pattern)") }
    for path in paths {
      // The depth also ends a cycle whose paths are spelled differently each time.
      try require(
        !openFiles.contains(path) && openFiles.count < Limits.depth,
        "\(path) includes itself, or includes are nested \(Limits.depth) deep; remove this line")
      try parse(try files.read(path), of: path)
    }
  }
}

extension Character {
  fileprivate var endsLine: Bool { self == "\n" || self == "\r\n" || self == "\r" }
  fileprivate var isInName: Bool { isASCII && (isLetter || isNumber || self == "_") }
}
