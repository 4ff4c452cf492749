import Glibc

/// A pipe for text that is small enough to fit in the kernel's pipe buffer.
final class TextPipe {
  let readEnd: Int32
  let writeEnd: Int32

  /// Both ends are close-on-exec, so a child inherits only an end that is passed explicitly.
  init(_ text: String) throws {
    var ends: [Int32] = [0, 0]
    guard pipe(&ends) == 0 else { throw NamespaceLab.SetupError(description: "pipe: \(errno)") }
    (readEnd, writeEnd) = (ends[0], ends[1])
    for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
    _ = fcntl(readEnd, F_SETFL, O_NONBLOCK)
    guard text.isEmpty || write(writeEnd, text, text.utf8.count) == text.utf8.count else {
      throw NamespaceLab.SetupError(description: "pipe: \(errno)")
    }
    if !text.isEmpty { dup2(readEnd, writeEnd) }
  }

  deinit {
    close(readEnd)
    close(writeEnd)
  }

  /// Reads the text written so far, up to 64 KiB.
  func contents() -> String {
    var bytes = [UInt8](repeating: 0, count: 65_536)
    let count = read(readEnd, &bytes, bytes.count)
    return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
  }
}
