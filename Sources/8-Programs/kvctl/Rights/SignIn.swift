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
      return try Terminal.askSecret("Password of \(user): ")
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
    let first = try Terminal.askSecret("New password of \(user): ")
    guard !first.isEmpty else { throw CommandFailure("an empty password lets nobody in") }
    guard Terminal.canAsk else { return first }
    guard try Terminal.askSecret("Once more: ") == first else {
      throw CommandFailure("these were two different passwords; nothing was changed")
    }
    return first
  }
}

/// Where `kvctl login` keeps tokens: a line for each cluster, readable by its owner alone.
enum LoginFile {
  static var path: String? {
    if let home = getenv("XDG_CONFIG_HOME"), home.pointee != 0 {
      return String(cString: home) + "/quoin/login"
    }
    return getenv("HOME").map { String(cString: $0) + "/.config/quoin/login" }
  }

  private static func name(_ endpoints: [Endpoint]) -> String {
    endpoints.map { ($0.isSecure ? "https://" : "") + $0.description }.joined(separator: ",")
  }

  private static func lines() -> [(cluster: String, token: String)] {
    guard let path, let bytes = try? InputFile(path).readAll(limit: 1 << 20) else { return [] }
    return String(decoding: bytes, as: UTF8.self).split(separator: "\n").compactMap { line in
      let parts = line.split(separator: " ")
      return parts.count == 2 ? (String(parts[0]), String(parts[1])) : nil
    }
  }

  /// Whether a token stored under a name may be sent to all of these. One that was obtained over
  /// TLS is never sent in the clear.
  static func isGood(_ cluster: String, at endpoints: [Endpoint]) -> Bool {
    let known = cluster.split(separator: ",").compactMap { Endpoint($0) }
    return endpoints.allSatisfy { endpoint in
      known.contains {
        $0.description == endpoint.description && (endpoint.isSecure || !$0.isSecure)
      }
    }
  }

  static func token(for endpoints: [Endpoint]) -> String? {
    lines().last { isGood($0.cluster, at: endpoints) }?.token
  }

  /// - Parameter token: nil: none any more.
  static func keep(_ token: String?, for endpoints: [Endpoint]) throws(CommandFailure) {
    guard let path else { throw CommandFailure("HOME is not set: there is no place for a token") }
    let name = name(endpoints)
    // Logging out removes a token whether or not it was obtained over TLS.
    let secured = endpoints.compactMap { Endpoint("https://\($0)") }
    var kept = lines().filter {
      token == nil ? !isGood($0.cluster, at: secured) : $0.cluster != name
    }
    if let token { kept.append((name, token)) }
    let text = kept.map { "\($0.cluster) \($0.token)\n" }.joined()
    let directory = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
    _ = mkdir(String(directory[..<(directory.lastIndex(of: "/") ?? directory.startIndex)]), 0o700)
    _ = mkdir(directory, 0o700)
    try SecretFile.write(text, to: try Destination.regularFile(path))
  }
}

/// A file that nobody but its owner can read, from its first byte on.
enum SecretFile {
  static func write(_ text: String, to path: String) throws(CommandFailure) {
    let part = path + ".new"
    unlink(part)
    let file = open(part, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0o600)
    guard file >= 0 else { throw failure(path) }
    let bytes = Array(text.utf8)
    let isWritten = Glibc.write(file, bytes, bytes.count) == bytes.count && fsync(file) == 0
    close(file)
    guard isWritten, rename(part, path) == 0 else { throw failure(path) }
  }

  private static func failure(_ path: String) -> CommandFailure {
    CommandFailure("cannot write \(path): \(String(cString: strerror(errno)))")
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
    guard let line = readLine() else { throw CommandFailure("a password is needed") }
    return line
  }
}
