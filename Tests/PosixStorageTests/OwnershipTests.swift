import Glibc
import PosixStorage
import Testing

@Suite(
  "Files that root creates for a node belong to the node's user",
  .enabled(if: geteuid() == 0, "needs root to give files away"))
struct OwnershipTests {
  private func owner(_ path: String) -> [UInt32] {
    var status = stat()
    return lstat(path, &status) == 0 ? [status.st_uid, status.st_gid] : []
  }

  @Test("files, directories and the lock inherit the parent directory's owner")
  func inheritsOwner() throws {
    try TemporaryDirectory.use { root in
      try #require(chown(root, 12_345, 23_456) == 0)
      let files = PosixFileSystem(root: root + "/a/n1")
      try files.makeRoot()
      _ = try files.create("identity")
      try files.createDirectory("wal")
      _ = try files.create("wal/1.log")
      _ = try DirectoryLock(directory: root + "/a/n1")
      for path in ["a", "a/n1", "a/n1/identity", "a/n1/wal", "a/n1/wal/1.log", "a/n1/lock"] {
        #expect(owner("\(root)/\(path)") == [12_345, 23_456], "\(path)")
      }
    }
  }

  @Test("files in a root-owned directory stay owned by root")
  func rootOwnedDirectory() throws {
    try TemporaryDirectory.use { root in
      _ = try PosixFileSystem(root: root).create("identity")
      #expect(owner(root + "/identity") == [0, getegid()])
    }
  }
}
