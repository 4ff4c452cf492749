/// Prevents a value that starts with a dash from being parsed as an option, as in `kvctl put note
/// "$TEXT"`.
///
/// The parser accepts options anywhere: the value `--help` would print help and write nothing, and
/// `--file=/etc/hosts` would store that file. Such a value must therefore follow `--`, and an
/// option that might have been meant as a value is rejected.
enum PutArgumentSanitizer {
  /// The options of `put` and `cas` that consume the next argument.
  static let optionsWithValue: Set<String> = [
    "--file", "-f", "--revision", "--endpoints", "--timeout", "--output", "-o", "--ttl", "--lease",
    "--lock", "--cacert", "--cert", "--key", "--user", "--context",
  ]

  /// Reorders the arguments as options, `--`, then positional arguments.
  ///
  /// - Parameter arguments: starts with the subcommand. Only `put` and `cas` are changed.
  static func ordered(_ arguments: [String]) throws(CommandFailure) -> [String] {
    guard let command = arguments.first, ["put", "cas"].contains(command) else { return arguments }
    var options: [String] = []
    var positionals: [String] = []
    /// An option that follows the key and occupies one argument, such as `--file=/etc/hosts`. The
    /// user may have meant it as the value to store.
    var ambiguous: String?
    var hasFile = false
    var rest = arguments.dropFirst()
    while let argument = rest.popFirst() {
      if argument == "--" {
        positionals += rest
        break
      }
      guard isOption(argument) else {
        positionals.append(argument)
        continue
      }
      options.append(argument)
      if optionsWithValue.contains(argument), let next = rest.first, !isOption(next), next != "--" {
        options.append(next)
        rest.removeFirst()
        hasFile = hasFile || ["--file", "-f"].contains(argument)
      } else if positionals.isEmpty {
        hasFile = hasFile || argument.hasPrefix("--file=") || argument.hasPrefix("-f=")
      } else {
        ambiguous = ambiguous ?? argument
      }
    }
    guard !positionals.isEmpty else { return arguments }
    if let ambiguous, positionals.count == 1, !hasFile { throw rejection(command, ambiguous) }
    if let argument = options.first(where: isHelpOption) { throw rejection(command, argument) }
    return [command] + options + ["--"] + positionals
  }

  /// Negative numbers and `-` (standard input) are not options.
  private static func isOption(_ argument: String) -> Bool {
    let second = argument.dropFirst().first
    return argument.first == "-" && second != nil && second != "." && second?.isNumber == false
      && argument != "--"
  }

  /// Whether the parser would print help or similar output instead of running the command. It reads
  /// `-help` as `-h -e -l -p`.
  private static func isHelpOption(_ argument: String) -> Bool {
    let long = ["--help", "--help-hidden", "--version", "--experimental-dump-help"]
    return long.contains(argument) || argument.hasPrefix("--generate-completion-script")
      || isOption(argument) && !argument.hasPrefix("--")
        && argument.prefix { $0 != "=" }.contains("h")
  }

  private static func rejection(_ command: String, _ argument: String) -> CommandFailure {
    CommandFailure(
      "\(argument) looks like an option, so nothing was written: put options before the key, "
        + "and -- before a key or value that begins with -, as in kvctl \(command) -- KEY VALUE",
      status: .usage)
  }
}
