internal import ClusterAdmin
internal import Glibc
internal import KeyValueClient

/// Resolves kvctl's credentials from `--user`, the environment, or the token saved by `kvctl
/// login`.
enum CredentialResolver {
  /// - Parameters:
  ///   - user: `NAME` or `NAME:PASSWORD`.
  ///   - endpoints: selects the saved token, which is sent only to the cluster that issued it.
  static func credentials(
    _ user: String?, _ endpoints: [Endpoint]
  ) throws(CommandFailure) -> ClientCredentials? {
    guard let text = user else {
      return try LoginTokenFile.token(for: endpoints).map { .token($0) }
    }
    let (name, password) = try nameAndPassword(text)
    return .password(user: name, password: password)
  }

  /// Splits `NAME:PASSWORD`. For a bare name, reads the password from a file or a prompt.
  static func nameAndPassword(_ text: String) throws(CommandFailure) -> (String, String) {
    guard let colon = text.firstIndex(of: ":") else { return (text, try password(of: text)) }
    return (String(text[..<colon]), String(text[text.index(after: colon)...]))
  }

  /// Reloads the credentials, to pick up a new `kvctl login` or a changed password file. Returns
  /// nil if that would require prompting the user.
  static func reloaded(_ user: String?, _ endpoints: [Endpoint]) -> ClientCredentials? {
    let hasFile =
      Environment.current.lookUp("QUOIN_PASSWORD_FILE").map(InputFile.canBeReread) ?? false
    return user == nil || hasFile ? try? credentials(user, endpoints) : nil
  }

  /// Reads the password from `QUOIN_PASSWORD_FILE`, or prompts for it.
  static func password(of user: String) throws(CommandFailure) -> String {
    guard let file = try Environment.current["QUOIN_PASSWORD_FILE"] else {
      return try Terminal.readSecret("Password for \(user): ")
    }
    return try read(file)
  }

  static func read(_ file: String) throws(CommandFailure) -> String {
    try PasswordInput.read(file: file, monitor: TerminalProgressMonitor())
  }

  /// Reads a new password from `file`, or prompts for it. On a terminal, it must be typed twice.
  static func newPassword(of user: String, _ file: String?) throws(CommandFailure) -> String {
    let prompt = "New password for \(user): "
    let first = if let file { try read(file) } else { try Terminal.readSecret(prompt) }
    // Windows' `echo secret > file` writes a space, which no editor shows.
    guard first.last?.isWhitespace == false else {
      throw CommandFailure("the new password ends with white space; delete it")
    }
    guard file == nil, Terminal.isInteractive else { return first }
    guard try Terminal.readSecret("Repeat the password: ") == first else {
      throw CommandFailure("the passwords do not match; nothing was changed")
    }
    return first
  }
}

extension Terminal {
  /// Reads a line from standard input. On a terminal, shows the prompt and disables echo.
  static func readSecret(_ prompt: String) throws(CommandFailure) -> String {
    var before = termios()
    let isHidden = isInteractive && tcgetattr(STDIN_FILENO, &before) == 0
    if isHidden {
      write(prompt, to: .error)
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
    guard let line = try PasswordInput.readLine() else {
      throw CommandFailure(
        """
        a password is required, but standard input ended; type it on a terminal, or pipe it in
        """)
    }
    return line
  }
}
