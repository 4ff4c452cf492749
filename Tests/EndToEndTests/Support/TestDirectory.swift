import Glibc

/// Changes files in place.
enum TestDirectory {
  struct SystemCallError: Error { let code: Int32 }

  /// Flips one bit of the byte at `offset`, without reading the rest of a large file.
  static func flipBit(in path: String, at offset: Int) throws {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw SystemCallError(code: errno) }
    defer { close(descriptor) }
    var byte: UInt8 = 0
    let count = pread(descriptor, &byte, 1, off_t(offset))
    guard count == 1 else { throw SystemCallError(code: count < 0 ? errno : EINVAL) }
    try write([byte ^ 0x10], to: path, at: offset)
  }

  /// Writes `bytes` at `offset`, creating the file if necessary.
  static func write(_ bytes: [UInt8], to path: String, at offset: Int = 0) throws {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
    guard descriptor >= 0 else { throw SystemCallError(code: errno) }
    defer { close(descriptor) }
    guard pwrite(descriptor, bytes, bytes.count, off_t(offset)) == bytes.count else {
      throw SystemCallError(code: errno)
    }
  }
}
