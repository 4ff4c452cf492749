import Glibc
import Testing

@testable import kvctl

/// A file that is removed when the test is over.
final class TemporaryFile {
  let path: String

  convenience init(_ content: String = "", suffix: String = "") throws {
    try self.init(Array(content.utf8), suffix: suffix)
  }

  init(_ bytes: [UInt8], suffix: String = "") throws {
    guard let name = strdup("/tmp/kvctl-test-XXXXXX" + suffix) else {
      throw CommandFailure("no memory")
    }
    defer { free(name) }
    let descriptor = mkstemps(name, CInt(suffix.utf8.count))
    path = String(cString: name)
    #expect(Glibc.write(descriptor, bytes, bytes.count) == bytes.count)
    close(descriptor)
  }

  deinit {
    unlink(path)
    unlink(path + ".new")
  }
}
