import Glibc
import PosixStorage
import TestTraits
import Testing
import WriteAheadLog

@Suite("The data directory of a running node", .serialized, .realTime)
struct DataDirectoryKeeperTests {
  private func use(_ body: (DataDirectoryKeeper, PosixFileSystem) throws -> Void) throws {
    try TemporaryDirectory.use { parent in
      var files = PosixFileSystem(root: parent + "/a/data")
      try files.makeRoot()
      try files.createDirectory("tls")
      for path in ["node.yaml", "tls/node.key", "tls/wanted"] {
        try files.create(path).write(Array(path.utf8)[...], at: 0)
      }
      let keeper = DataDirectoryKeeper(files.root) { _ in 0 }
      try keeper.lock()
      keeper.cacheSmallFiles()
      files.keeper = keeper
      try body(keeper, files)
    }
  }

  @Test("a deleted directory returns with its lock, and its small files with their modes")
  func deleted() throws {
    try use { keeper, files in
      #expect(try keeper.findLoss() == nil)
      TemporaryDirectory.remove(String(files.root.dropLast("/data".count)))
      #expect(try keeper.findLoss() == files.root)
      try keeper.restore()
      #expect(try keeper.findLoss() == nil)
      #expect(try DirectoryLock.holder(of: files.root) != nil)
      #expect(try files.open("tls/node.key").read(100, at: 0) == Array("tls/node.key".utf8))
      var status = stat()
      #expect(stat(files.root + "/tls/node.key", &status) == 0 && status.st_mode & 0o777 == 0o600)
    }
  }

  @Test("a file that goes alone is forgotten after two checks", arguments: [1, 2])
  func removedOnPurpose(checks: Int) throws {
    try use { keeper, files in
      try files.remove("tls/node.key")
      for _ in 0..<checks { keeper.cacheSmallFiles() }
      try files.remove("lock")
      #expect(try keeper.findLoss() == "lock")
      try keeper.restore()
      #expect(try files.list("tls").contains("node.key") == (checks == 1))
    }
  }

  @Test("tls/ returns even if it goes alone")
  func security() throws {
    try use { keeper, files in
      TemporaryDirectory.remove(files.root + "/tls")
      #expect(try keeper.findLoss() == "tls/wanted")
      try keeper.restore()
      #expect(try keeper.findLoss() == nil && files.list("tls").sorted() == ["node.key", "wanted"])
    }
  }

  @Test("node.yaml returns even if it goes alone")
  func configuration() throws {
    try use { keeper, files in
      try files.remove("node.yaml")
      #expect(try keeper.findLoss() == "node.yaml")
      try keeper.restore()
      #expect(try files.open("node.yaml").read(100, at: 0) == Array("node.yaml".utf8))
    }
  }

  @Test("a link whose target was deleted is not taken for a lost volume")
  func danglingLink() throws {
    try use { keeper, files in
      // procfs stands in for another volume.
      #expect(symlink("/proc", files.root + "/wal") == 0)
      keeper.unlock()
      try keeper.lock()
      #expect(unlink(files.root + "/wal") == 0 && symlink("gone", files.root + "/wal") == 0)
      #expect(try keeper.findLoss() == nil)
      #expect(unlink(files.root + "/wal") == 0)
    }
  }

  @Test("another process's new lock is respected")
  func lockTaken() throws {
    try use { keeper, files in
      try files.remove("lock")
      let other = try DirectoryLock(directory: files.root)
      #expect(throws: DirectoryLockError.self) { try keeper.restore() }
      withExtendedLifetime(other) {}
    }
  }

  @Test("nothing is written where the directory was, while it exists elsewhere")
  func displaced() throws {
    try use { keeper, files in
      #expect(rename(files.root, files.root + ".old") == 0)
      #expect(mkdir(files.root, 0o700) == 0)
      #expect(throws: FileSystemError.notFound(path: "ballot")) { try files.create("ballot") }
      #expect(throws: LogError.self) { try keeper.findLoss() }
      let names = try files.list("")
      #expect(names.isEmpty)
    }
  }

  @Test("the directory has the lock that keeps systemd-tmpfiles out")
  func tmpfiles() throws {
    try use { _, files in
      let directory = open(files.root, O_RDONLY)
      defer { close(directory) }
      #expect(flock(directory, LOCK_EX | LOCK_NB) == -1)
    }
  }
}
