internal import AdminSupport
internal import Certificates
internal import Glibc

/// ~/.config/quoin, where kvctl keeps logins and contexts. Only its owner can read it.
enum UserConfigDirectory {
  static var path: String? {
    if let home = getenv("XDG_CONFIG_HOME"), home.pointee != 0 {
      return String(cString: home) + "/quoin"
    }
    return getenv("HOME").map { String(cString: $0) + "/.config/quoin" }
  }

  /// Creates the directory and the nested subdirectories `names`, and returns the innermost path.
  @discardableResult
  static func make(_ names: String...) throws(CommandFailure) -> String {
    guard var path else {
      throw CommandFailure(
        "HOME is not set: cannot save the login; set HOME and repeat the command")
    }
    _ = mkdir(String(path.dropLast("/quoin".count)), 0o700)
    _ = mkdir(path, 0o700)
    for name in names {
      path += "/" + name
      _ = mkdir(path, 0o700)
    }
    return path
  }

  /// Nil if the file is missing. An unreadable one is an error, because ignoring it would select
  /// another cluster or CA.
  static func read(_ file: String) throws(CommandFailure) -> String? {
    if access(file, F_OK) != 0 {
      // After setpriv or `su -m`, HOME may be another user's and inaccessible. Treat it as empty.
      guard errno == EACCES, let path, access(path, F_OK) == 0 else { return nil }
    }
    return try TextFileReader.contents(of: file)
  }

  /// The words of each line that has any, whatever the line endings are.
  static func lines(of file: String?) throws(CommandFailure) -> [[Substring]] {
    guard let file, let text = try read(file) else { return [] }
    return text.split(whereSeparator: \.isNewline).map { $0.split(whereSeparator: \.isWhitespace) }
      .filter { !$0.isEmpty }
  }

  static func write(_ text: String, to file: String) throws(CommandFailure) {
    let target = try OutputDestination.regularFile(file)
    do { try SecretFile.write(text, to: target, isSecret: true) } catch {
      throw CommandFailure("\(error)")
    }
  }
}
