import Glibc
import PosixStorage
import WriteAheadLog

/// A temporary directory that is removed on deinitialization.
final class TestDirectory: Sendable {
  struct SystemCallError: Error { let code: Int32 }

  let path: String

  init() throws {
    var template = Array("/tmp/quoin-e2e-XXXXXX".utf8CString)
    guard let created = mkdtemp(&template) else { throw SystemCallError(code: errno) }
    path = String(cString: created)
  }

  deinit { Self.remove(path) }

  static func remove(_ path: String) {
    for name in names(in: path) where unlink("\(path)/\(name)") != 0 { remove("\(path)/\(name)") }
    rmdir(path)
  }

  static func names(in path: String) -> [String] {
    ((try? PosixFileSystem(root: path, access: .readOnly).list("")) ?? []).sorted()
  }

  /// Copies the contents of `source` into the existing directory `target`.
  static func copy(_ source: String, to target: String) throws {
    for name in names(in: source) {
      let (from, to) = ("\(source)/\(name)", "\(target)/\(name)")
      let inside = open(from, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
      if inside >= 0 {
        close(inside)
        mkdir(to, 0o700)
        try copy(from, to: to)
      } else {
        try write(read(from), to: to)
      }
    }
  }

  /// Returns the contents of a file, or an empty array if it cannot be opened.
  static func read(_ path: String) -> [UInt8] {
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

  static func text(_ path: String) -> String { String(decoding: read(path), as: UTF8.self) }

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
