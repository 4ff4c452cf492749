/// Tokens that are banned everywhere, or only in deterministic modules.
enum BannedTokenRules {
  static let all = [
    forceUnwrap, todoComments, concurrency, clock, randomness, printing, waiting,
  ]

  static let forceUnwrap = LintRule(name: "no force") { file in
    file.swiftTokens.enumerated().filter { index, token in
      guard token.text == "!", index > 0 else { return false }
      let before = file.tokens[index - 1]
      let next = index + 1 < file.tokens.count ? file.tokens[index + 1] : nil
      let isInequality = next?.text == "=" && next?.isAttached == true
      let follows = before.isWord || [")", "]", "?"].contains(before.text)
      return token.isAttached && follows && !isInequality
    }.map { .init(line: $0.element.line, note: "unwrap with a condition, catch with a handler") }
  }

  static let todoComments = LintRule(name: "nothing left behind") { file in
    zip(1..., file.comments).flatMap { number, line in
      ["TODO", "FIXME", "XXX", "HACK"].filter { Token.words(of: line).contains($0) }
        .map { .init(line: number, note: "\($0): do it, or open an issue") }
    }
  }

  static let concurrency = bannedInDeterministicCode(
    "no concurrency in deterministic modules",
    ["async", "await", "Task", "TaskGroup", "actor", "MainActor", "DispatchQueue", "Thread"],
    note: "only I/O modules use threads")

  static let clock = bannedInDeterministicCode(
    "no clock in deterministic modules",
    [
      "ContinuousClock", "SuspendingClock", "Date", "DispatchTime", "clock_gettime", "time",
      "gettimeofday", "ProcessInfo",
    ],
    note: "time comes in with the input, as an Instant", unless: isNotACallOfTime)

  static let randomness = bannedInDeterministicCode(
    "no randomness in deterministic modules",
    [
      "random", "randomElement", "shuffled", "shuffle", "SystemRandomNumberGenerator",
      "arc4random", "getrandom", "hashValue", "Hasher",
    ],
    note: "use a seeded generator; Hasher is seeded anew in every process",
    unless: isReproducible)

  static let printing = bannedInDeterministicCode(
    "no print in deterministic modules", ["print", "debugPrint"], note: "give the caller a value",
    unless: { tokens, index in tokens.precedes(index, ".") || tokens.precedes(index, "func") })

  /// Tests must not sleep unless they use real processes or sockets.
  static let waiting = LintRule(name: "no sleep in tests") { file in
    guard file.isTest, !file.needsOperatingSystem else { return [] }
    return file.swiftTokens.filter { ["sleep", "usleep", "nanosleep"].contains($0.text) }
      .map { .init(line: $0.line, note: "step the clock that the code under test was given") }
  }

  private static func bannedInDeterministicCode(
    _ name: String, _ words: Set<String>, note: String,
    unless isHarmless: @escaping @Sendable ([Token], Int) -> Bool = { _, _ in false }
  ) -> LintRule {
    LintRule(name: name) { file in
      guard file.isDeterministic else { return [] }
      return file.swiftTokens.enumerated()
        .filter { words.contains($0.element.text) && !isHarmless(file.tokens, $0.offset) }
        .map { .init(line: $0.element.line, note: "\($0.element.text): \(note)") }
    }
  }

  // Allows `time` as a variable or method name, but not a call to the C function.
  private static func isNotACallOfTime(_ tokens: [Token], _ index: Int) -> Bool {
    guard tokens[index].text == "time" else { return false }
    return !tokens.follows(index, "(") || tokens.precedes(index, ".")
      || tokens.precedes(index, "func")
  }

  // Whether this use of a randomness API is deterministic, such as `shuffled(using:)` with a seeded
  // generator or the `Hasher` parameter of `hash(into:)`.
  private static func isReproducible(_ tokens: [Token], _ index: Int) -> Bool {
    switch tokens[index].text {
    case "Hasher": tokens.precedes(index, "inout")
    case "shuffled", "shuffle", "randomElement", "random":
      tokens.precedes(index, "func") || !tokens.precedes(index, ".")
        || tokens.follows(index, "(", "using")
    default: false
    }
  }
}
