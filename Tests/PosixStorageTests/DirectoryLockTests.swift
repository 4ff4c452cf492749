import Glibc
import PosixStorage
import TestTraits
import Testing
import WriteAheadLog

@Suite("Data directory lock", .serialized, .realTime)
struct DirectoryLockTests {
  @Test("a second lock on a directory is refused and names the holder")
  func exclusive() throws {
    try TemporaryDirectory.use { root in
      let lock = try DirectoryLock(directory: root)
      let lockError = #expect(throws: DirectoryLockError.self) {
        _ = try DirectoryLock(directory: root)
      }
      let holder = try #require(try DirectoryLock.holder(of: root))
      #expect(lockError == DirectoryLockError.held(directory: root, by: holder))
      guard case .owner(getpid(), getpid(), _) = holder else {
        Issue.record("\(holder) is not this process")
        return
      }
      withExtendedLifetime(lock) {}
    }
  }

  @Test("a released lock has no holder and can be acquired again")
  func released() throws {
    try TemporaryDirectory.use { root in
      #expect(try DirectoryLock.holder(of: root) == nil)
      do { _ = try DirectoryLock(directory: root) }
      #expect(try DirectoryLock.holder(of: root) == nil)
      _ = try DirectoryLock(directory: root)
    }
  }

  @Test("a copied directory is detected once, at the next node start")
  func copied() throws {
    // The directory's creation time at each successive start. A nil entry locks without checking
    // it, and must not affect the next check.
    let birthTimes: [UInt64?] = [nil, 7, 7, nil, 8, 8, 0]
    var found: [Bool] = []
    try TemporaryDirectory.use { root in
      for birthTime in birthTimes {
        let lock =
          if let birthTime { try DirectoryLock(directory: root, birth: { _ in birthTime }) } else {
            try DirectoryLock(directory: root)
          }
        found.append(lock.isCopied)
      }
    }
    #expect(found == [false, false, false, false, true, false, false])
  }

  @Test("querying the holder does not prevent acquiring the lock")
  func concurrentQuery() async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      let root = try TemporaryDirectory.make()
      defer { TemporaryDirectory.remove(root) }
      _ = try DirectoryLock(directory: root)
      group.addTask { for _ in 0..<200 { _ = try DirectoryLock.holder(of: root) } }
      group.addTask { for _ in 0..<200 { _ = try DirectoryLock(directory: root) } }
      try await group.waitForAll()
    }
  }

  @Test("the holder is determined by the lock, not by the PID in the file")
  func stalePID() throws {
    try TemporaryDirectory.use { root in
      // A node in a container writes PID 1, which is a different process in this namespace.
      let file = open(root + "/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
      defer { close(file) }
      #expect(write(file, "1\n", 2) == 2)
      #expect(try DirectoryLock.holder(of: root) == nil)
      #expect(flock(file, LOCK_EX | LOCK_NB) == 0)
      let holder = try #require(try DirectoryLock.holder(of: root))
      guard case .otherProgram(getpid(), _) = holder else {
        Issue.record("\(holder) is taken for the owner of the lock")
        return
      }
    }
  }

  @Test("the error names the process that holds the lock")
  func message() {
    let holder = LockHolder.owner(pid: 4711, own: 7, program: "kvnode")
    let lockError = DirectoryLockError.held(directory: "/data/n1", by: holder)
    #expect("\(lockError)" == "data directory /data/n1 is in use by process 4711 (kvnode)")
  }
}
