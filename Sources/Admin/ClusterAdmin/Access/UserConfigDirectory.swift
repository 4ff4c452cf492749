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

  /// Nil if the file is missing or unreadable.
  static func read(_ file: String) -> String? {
    let bytes = try? InputFile(file, monitor: NoOpProgressMonitor()).readAll(limit: 1 << 20)
    return bytes.map { String(decoding: $0, as: UTF8.self) }
  }

  static func write(_ text: String, to file: String) throws(CommandFailure) {
    let target = try OutputDestination.regularFile(file)
    do { try SecretFile.write(text, to: target, isSecret: true) } catch {
      throw CommandFailure("\(error)")
    }
  }
}
