import Glibc

/// A named pipe that starts full, so writers block until `read()` is called.
final class FullPipe: Sendable {
  struct SystemCallError: Error { let code: Int32 }

  let path: String
  private let descriptor: Int32

  init(at path: String) throws {
    self.path = path
    // Open both ends, so that another writer's open succeeds immediately and its writes block.
    guard mkfifo(path, 0o600) == 0 else { throw SystemCallError(code: errno) }
    descriptor = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { throw SystemCallError(code: errno) }
    let padding = [UInt8](repeating: UInt8(ascii: "-"), count: 4096)
    while write(descriptor, padding, padding.count) > 0 {}
  }

  deinit { close(descriptor) }

  /// Drains the pipe and returns its contents without the initial padding.
  func read() -> String {
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 1 << 16)
    while true {
      let count = Glibc.read(descriptor, &buffer, buffer.count)
      guard count > 0 else { break }
      bytes += buffer[..<count]
    }
    return String(decoding: bytes.drop { $0 == UInt8(ascii: "-") }, as: UTF8.self)
  }
}
