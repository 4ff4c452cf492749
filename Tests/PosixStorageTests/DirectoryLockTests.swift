import Glibc
import PosixStorage
import TestTraits
import Testing
import WriteAheadLog

@Suite("One process a data directory", .serialized, .realTime)
struct DirectoryLockTests {
  @Test("a second lock on a directory is refused and names the holder")
  func exclusive() throws {
    try TemporaryDirectory.use { root in
      let lock = try DirectoryLock(directory: root)
      let fault = #expect(throws: LockFault.self) { _ = try DirectoryLock(directory: root) }
      let holder = try #require(try DirectoryLock.holder(of: root))
      #expect(fault == LockFault.held(directory: root, by: holder))
      guard case .owner(getpid(), getpid(), _) = holder else {
        Issue.record("\(holder) is not this process")
        return
      }
      withExtendedLifetime(lock) {}
    }
  }

  @Test("a lock that was let go names nobody and can be taken again")
  func released() throws {
    try TemporaryDirectory.use { root in
      #expect(try DirectoryLock.holder(of: root) == nil)
      do { _ = try DirectoryLock(directory: root) }
      #expect(try DirectoryLock.holder(of: root) == nil)
      _ = try DirectoryLock(directory: root)
    }
  }

  @Test("a directory that was copied says so to the next node, and to that one alone")
  func copied() throws {
    // The births of the directory that the nodes see one after another; nil: one that only looks
    // takes nothing away from the next.
    let births: [UInt64?] = [nil, 7, 7, nil, 8, 8, 0]
    var found: [Bool] = []
    try TemporaryDirectory.use { root in
      for birth in births {
        let lock =
          if let birth { try DirectoryLock(directory: root, birth: { _ in birth }) } else {
            try DirectoryLock(directory: root)
          }
        found.append(lock.isCopied)
      }
    }
    #expect(found == [false, false, false, false, true, false, false])
  }

  @Test("looking at a lock does not keep a node from taking it")
  func looking() async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      let root = try TemporaryDirectory.make()
      defer { TemporaryDirectory.remove(root) }
      _ = try DirectoryLock(directory: root)
      group.addTask { for _ in 0..<200 { _ = try DirectoryLock.holder(of: root) } }
      group.addTask { for _ in 0..<200 { _ = try DirectoryLock(directory: root) } }
      try await group.waitForAll()
    }
  }

  @Test("the number in the file names nobody: who locked it does, whatever stands there")
  func writtenNumber() throws {
    try TemporaryDirectory.use { root in
      // As a node in a container leaves it: 1 is another process here.
      let file = open(root + "/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
      defer { close(file) }
      #expect(write(file, "1\n", 2) == 2)
      #expect(try DirectoryLock.holder(of: root) == nil)
      #expect(flock(file, LOCK_EX | LOCK_NB) == 0)
      let holder = try #require(try DirectoryLock.holder(of: root))
      guard case .stranger(getpid(), _) = holder else {
        Issue.record("\(holder) is taken for the owner of the lock")
        return
      }
    }
  }

  @Test("a held directory is told with the process to end")
  func message() {
    let holder = LockHolder.owner(pid: 4711, own: 7, program: "kvnode")
    let fault = LockFault.held(directory: "/data/n1", by: holder)
    #expect("\(fault)" == "data directory /data/n1 is in use by process 4711 (kvnode)")
  }
}
