internal import ClusterAdmin
internal import Glibc
internal import KeyValueClient

/// As whom kvctl asks: `--user`, the environment, or what `kvctl login` kept.
enum SignIn {
  /// - Parameters:
  ///   - user: `NAME` or `NAME:PASSWORD`.
  ///   - endpoints: a token is kept for the cluster that gave it, and shown to no other.
  static func credentials(
    _ user: String?, _ endpoints: [Endpoint]
  ) throws(CommandFailure) -> ClientCredentials? {
    guard let text = user ?? Environment.current["QUOIN_USER"] else {
      return LoginFile.token(for: endpoints).map { .token($0) }
    }
    let (name, password) = try nameAndPassword(text)
    return .password(user: name, password: password)
  }

  /// Of `NAME:PASSWORD`, or of a name whose password is looked or asked for.
  static func nameAndPassword(_ text: String) throws(CommandFailure) -> (String, String) {
    guard let colon = text.firstIndex(of: ":") else { return (text, try password(of: text)) }
    return (String(text[..<colon]), String(text[text.index(after: colon)...]))
  }

  /// The same again, as far as that needs no prompt: after another `kvctl login`, or a change of
  /// the password file.
  static func reloaded(_ user: String?, _ endpoints: [Endpoint]) -> ClientCredentials? {
    let isNamed = (user ?? Environment.current["QUOIN_USER"]) != nil
    let hasFile = Environment.current["QUOIN_PASSWORD_FILE"].map(InputFile.canBeReread) ?? false
    return !isNamed || hasFile ? try? credentials(user, endpoints) : nil
  }

  /// From the file that the environment names, or from whoever sits at the terminal.
  static func password(of user: String) throws(CommandFailure) -> String {
    guard let file = Environment.current["QUOIN_PASSWORD_FILE"] else {
      return try Terminal.askSecret("Password for \(user): ")
    }
    return try read(file)
  }

  static func read(_ file: String) throws(CommandFailure) -> String {
    let bytes: ArraySlice<UInt8>
    do throws(CommandFailure) { bytes = try InputFile(file).readAll(limit: 4096) } catch {
      throw CommandFailure("cannot read the password: \(error.message)")
    }
    return String(decoding: bytes.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
  }

  /// A new password: from a file, or typed twice.
  static func newPassword(of user: String, _ file: String?) throws(CommandFailure) -> String {
    if let file { return try read(file) }
    let first = try Terminal.askSecret("New password for \(user): ")
    guard !first.isEmpty else { throw CommandFailure("the password must not be empty") }
    guard Terminal.canAsk else { return first }
    guard try Terminal.askSecret("Repeat the password: ") == first else {
      throw CommandFailure("the passwords do not match; nothing was changed")
    }
    return first
  }
}

extension Terminal {
  /// A line that does not appear on the screen; from a pipe, simply its next line.
  static func askSecret(_ question: String) throws(CommandFailure) -> String {
    var before = termios()
    let isHidden = canAsk && tcgetattr(STDIN_FILENO, &before) == 0
    if isHidden {
      write(question, to: .error)
      var hidden = before
      hidden.c_lflag &= ~tcflag_t(ECHO)
      tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden)
    }
    defer {
      if isHidden {
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &before)
        write("\n", to: .error)
      }
    }
    guard let line = readLine() else {
      throw CommandFailure(
        """
        a password is required, but standard input ended; type it on a terminal, or pipe it in
        """)
    }
    return line
  }
}
