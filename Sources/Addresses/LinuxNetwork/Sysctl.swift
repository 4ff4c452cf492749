import Glibc

/// Numeric kernel settings, named by their path under /proc/sys.
package enum Sysctl {
  /// Nil if the setting does not exist.
  package static func read(_ key: String) throws(NetworkError) -> Int? {
    let text: String
    do { text = try SystemFileReader.contents(of: "/proc/sys/\(key)") } catch .refused(_, ENOENT) {
      return nil
    }
    guard let value = Int(text.prefix { !$0.isWhitespace }) else {
      throw .invalidResponse(operation: "read the sysctl \(key)")
    }
    return value
  }

  package static func write(_ key: String, _ value: Int) throws(NetworkError) {
    let (operation, text) = ("set the sysctl \(key)", "\(value)\n")
    let descriptor = open("/proc/sys/\(key)", O_WRONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw .system(operation, errno) }
    defer { close(descriptor) }
    guard Glibc.write(descriptor, text, text.utf8.count) > 0 else {
      throw .system(operation, errno)
    }
  }
}
