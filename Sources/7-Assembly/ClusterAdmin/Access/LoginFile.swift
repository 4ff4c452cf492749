package import AdminSupport
internal import Glibc
package import KeyValueClient

/// Where `kvctl login` keeps tokens: a line for each cluster, readable by its owner alone.
package enum LoginFile {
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
    guard let path,
      let bytes = try? InputFile(path, monitor: SilentMonitor()).readAll(limit: 1 << 20)
    else { return [] }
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

  /// The token that is kept for the cluster at these endpoints.
  package static func token(for endpoints: [Endpoint]) -> String? {
    lines().last { isGood($0.cluster, at: endpoints) }?.token
  }

  /// - Parameter token: nil: none any more.
  package static func keep(_ token: String?, for endpoints: [Endpoint]) throws(CommandFailure) {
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
  /// Replaces a file that only its owner may read.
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
