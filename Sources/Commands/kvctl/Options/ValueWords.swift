/// Keeps a text that begins with a dash from being taken for an option where it is to be stored:
/// `kvctl put note "$TEXT"`.
///
/// To the parser an option is one wherever it stands: a text of `--help` would print the help and
/// write nothing, one of `--file=/etc/hosts` store that file. So a value that begins with a dash
/// stands behind `--`, and an option that may have been meant as one is refused.
enum ValueWords {
  /// Options of `put` and `cas` that take the next word.
  static let valued: Set<String> = [
    "--file", "-f", "--revision", "--endpoints", "--timeout", "--output", "-o", "--ttl", "--lease",
    "--lock", "--cacert", "--cert", "--key", "--user", "--context",
  ]

  /// The same command with its options first and `--` between them and the rest.
  ///
  /// - Parameter arguments: the subcommand first; other ones than `put` and `cas` are left alone.
  static func ordered(_ arguments: [String]) throws(CommandFailure) -> [String] {
    guard let command = arguments.first, ["put", "cas"].contains(command) else { return arguments }
    var options: [String] = []
    var texts: [String] = []
    /// What stands where a value could: an option behind the key, in one word.
    var suspect: String?
    var hasFile = false
    var rest = arguments.dropFirst()
    while let word = rest.popFirst() {
      if word == "--" {
        texts += rest
        break
      }
      guard isOption(word) else {
        texts.append(word)
        continue
      }
      options.append(word)
      if valued.contains(word), let next = rest.first, !isOption(next), next != "--" {
        options.append(next)
        rest.removeFirst()
        hasFile = hasFile || ["--file", "-f"].contains(word)
      } else if texts.isEmpty {
        hasFile = hasFile || word.hasPrefix("--file=") || word.hasPrefix("-f=")
      } else {
        suspect = suspect ?? word
      }
    }
    guard !texts.isEmpty else { return arguments }
    if let suspect, texts.count == 1, !hasFile { throw refusal(command, suspect) }
    if let word = options.first(where: isQuestion) { throw refusal(command, word) }
    return [command] + options + ["--"] + texts
  }

  /// A number below zero is none, and `-` stands for standard input.
  private static func isOption(_ word: String) -> Bool {
    let second = word.dropFirst().first
    return word.first == "-" && second != nil && second != "." && second?.isNumber == false
      && word != "--"
  }

  /// What the parser answers instead of doing anything; it reads `-help` as `-h -e -l -p`.
  private static func isQuestion(_ word: String) -> Bool {
    let long = ["--help", "--help-hidden", "--version", "--experimental-dump-help"]
    return long.contains(word) || word.hasPrefix("--generate-completion-script")
      || isOption(word) && !word.hasPrefix("--") && word.prefix { $0 != "=" }.contains("h")
  }

  private static func refusal(_ command: String, _ word: String) -> CommandFailure {
    CommandFailure(
      "\(word) looks like an option, so nothing was written: put options before the key, and -- "
        + "before a key or value that begins with -, as in kvctl \(command) -- KEY VALUE",
      status: .usage)
  }
}
