internal import Certificates
internal import Glibc

/// Keeps passwords and join tokens out of the command line, which all users can read in /proc.
enum SecretArguments {
  /// Returns `argument`, or for `-` the token on standard input.
  static func joinToken(_ argument: String) throws(CommandFailure) -> String {
    guard argument == "-" else { return argument }
    let text =
      if Terminal.isInteractive { try Terminal.readSecret("Join token: ") } else {
        try TextFileReader.contents(of: "-")
      }
    // `kvctl member token` prints a whole command, which ends with the token.
    let words = text.split(whereSeparator: \.isWhitespace).drop { !$0.contains(":") }
    guard let token = JoinToken(words.joined()) else {
      throw CommandFailure(
        "standard input is not a join token; pass what kvctl member token printed",
        status: .usage)
    }
    return token.text
  }

  /// Overwrites the secrets in this process's own arguments.
  /// - Parameter arguments: A copy of them, without the program name.
  static func hide(in arguments: [String]) {
    for (index, word) in arguments.enumerated() {
      guard let start = start(ofSecretAt: index, in: arguments),
        let text = CommandLine.unsafeArgv[index + 1]
      else { continue }
      // Measure the secret from the end of the argument and cap its length, because invalid UTF-8
      // makes the Swift string's length differ from that in argv.
      let count = min(word[start...].utf8.count, strlen(text))
      memset(text + strlen(text) - count, Int32(UInt8(ascii: "x")), count)
    }
  }

  static func start(ofSecretAt index: Int, in arguments: [String]) -> String.Index? {
    let word = arguments[index]
    let option = CommandSyntax.option(word)
    let value = option.map { $0.value ?? "" } ?? word
    if JoinToken(value) != nil { return word.lastIndex(of: "/").map(word.index(after:)) }
    let name = option?.name ?? (index > 0 ? CommandSyntax.option(arguments[index - 1])?.name : nil)
    let isLogin = option == nil && arguments[..<index].contains("login")
    guard name == "user" || name == "etcd-user" || isLogin else { return nil }
    return word.firstIndex(of: ":").map(word.index(after:))
  }
}
