import Glibc
import PosixStorage
import WriteAheadLog

/// Creates and removes scratch directories for tests.
enum TemporaryDirectory {
  struct CreationError: Error { let code: Int32 }

  /// Creates an empty directory and returns its path.
  static func make() throws -> String {
    var template = Array("/tmp/quoin-storage-XXXXXX".utf8CString)
    guard let path = mkdtemp(&template) else { throw CreationError(code: errno) }
    return String(cString: path)
  }

  /// Removes a directory recursively.
  static func remove(_ root: String) {
    let files = PosixFileSystem(root: root)
    for name in (try? files.list("")) ?? [] {
      if unlink("\(root)/\(name)") != 0 { remove("\(root)/\(name)") }
    }
    rmdir(root)
  }

  /// Runs `body` with a new directory, then removes the directory.
  static func use(_ body: (String) throws -> Void) throws {
    let root = try make()
    defer { remove(root) }
    try body(root)
  }
}
