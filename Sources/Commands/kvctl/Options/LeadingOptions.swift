internal import ArgumentParser

/// Options before the subcommand: `kvctl --endpoints 10.0.0.1:7379 status`.
///
/// The parser knows an option only where a command declares it. What stands before the first
/// subcommand moves behind the last one, so that it means the same there and here, a command that
/// has no such option says so, and one given again after the subcommand wins.
enum LeadingOptions {
  /// - Parameter arguments: without the program's name.
  static func moved(
    _ arguments: [String], below root: any ParsableCommand.Type = Kvctl.self
  ) -> [String] {
    // Three dashes: a shell asks for completions, in the parser's own language.
    guard let first = arguments.first, first.hasPrefix("-"), !first.hasPrefix("---"),
      let start = commandIndex(in: arguments, of: root)
    else { return arguments }
    var end = start
    var command = root
    while end < arguments.endIndex, let next = subcommand(of: command, arguments[end]) {
      command = next
      end += 1
    }
    return Array(arguments[start..<end] + arguments[..<start] + arguments[end...])
  }

  /// The first word that names a subcommand. An alias that may be an option's value yields to a
  /// later full name: `kvctl --user list get greeting`.
  private static func commandIndex(
    in arguments: [String], of root: any ParsableCommand.Type
  ) -> Int? {
    let candidates = arguments.indices.dropFirst().filter {
      subcommand(of: root, arguments[$0]) != nil
    }
    let certain = candidates.first { index in
      let (word, previous) = (arguments[index], arguments[index - 1])
      let mayBeValue = previous.hasPrefix("-") && !previous.contains("=")
      return !mayBeValue || subcommand(of: root, word)?._commandName == word
    }
    return certain ?? candidates.first
  }

  private static func subcommand(
    of command: any ParsableCommand.Type, _ name: String
  ) -> (any ParsableCommand.Type)? {
    command.configuration.subcommands.first {
      $0._commandName == name || $0.configuration.aliases.contains(name)
    }
  }
}
