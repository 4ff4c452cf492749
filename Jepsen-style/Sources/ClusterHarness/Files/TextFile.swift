internal import Glibc

/// Reads and writes whole files.
package enum TextFile {
  /// Returns the file's contents as UTF-8 text, or an empty string if it cannot be opened.
  package static func read(_ path: String) -> String {
    String(decoding: bytes(of: path), as: UTF8.self)
  }

  /// Returns the file's contents, or an empty array if it cannot be opened.
  package static func bytes(of path: String) -> [UInt8] {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return [] }
    defer { close(descriptor) }
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 1 << 16)
    while true {
      let count = Glibc.read(descriptor, &buffer, buffer.count)
      guard count > 0 else { return bytes }
      bytes += buffer[..<count]
    }
  }

  /// Creates or overwrites the file at `path`.
  package static func write(_ bytes: some Collection<UInt8>, to path: String) throws(HarnessError) {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
    guard descriptor >= 0 else { throw failure("open", path) }
    defer { close(descriptor) }
    var rest = Array(bytes)[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
      guard count > 0 else { throw failure("write", path) }
      rest = rest.dropFirst(count)
    }
  }

  /// Creates or overwrites the file at `path` with UTF-8 text.
  package static func write(_ text: String, to path: String) throws(HarnessError) {
    try write(text.utf8, to: path)
  }

  /// Returns an error that describes `errno` after a failed system call on `path`.
  package static func failure(_ call: String, _ path: String) -> HarnessError {
    HarnessError("\(call) \(path): \(String(cString: strerror(errno)))")
  }
}
