internal import ArgumentParser

/// Supports options before the subcommand, as in `kvctl --endpoints 10.0.0.1:7379 status`.
///
/// The parser accepts an option only after the command that declares it, so leading options are
/// moved to just after the last subcommand name. As a result, an option means the same in either
/// position, and the parser reports options that the subcommand does not support.
enum LeadingOptionReorderer {
  /// Returns the arguments with any leading options moved after the subcommand names.
  /// - Parameter arguments: The command line, excluding the program name.
  static func moved(
    _ arguments: [String], below root: any ParsableCommand.Type = Kvctl.self
  ) -> [String] {
    // Three dashes start ArgumentParser's internal shell completion request.
    guard let first = arguments.first, first.hasPrefix("-"), !first.hasPrefix("---"),
      let start = commandIndex(in: arguments, of: root)
    else { return arguments }
    let end = start + commands(namedIn: arguments[start...], below: root).count
    return Array(arguments[start..<end] + arguments[..<start] + arguments[end...])
  }

  /// Returns the subcommands that the first words name, outermost first.
  static func commands(namedIn words: ArraySlice<String>, below root: any ParsableCommand.Type)
    -> [any ParsableCommand.Type]
  {
    guard let next = words.first.flatMap({ subcommand(of: root, $0) }) else { return [] }
    return [next] + commands(namedIn: words.dropFirst(), below: next)
  }

  /// Returns the index of the first argument that names a subcommand. An option's value may happen
  /// to equal a subcommand alias, like `list` in `kvctl --user list get greeting`. Such an argument
  /// is skipped if a full subcommand name follows it.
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
