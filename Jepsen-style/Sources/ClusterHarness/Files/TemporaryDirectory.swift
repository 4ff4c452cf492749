internal import Glibc
internal import PosixStorage

/// A directory for a test's data. It is removed when this object is deallocated, or when this
/// process is killed.
package final class TemporaryDirectory: Sendable {
  package let path: String
  private let reaper: ProcessGroupReaper

  /// Creates the directory in QUOIN_TEST_DATA if that is set. Otherwise it is in memory if
  /// possible, because syncs would take most of a test's time.
  ///
  /// - Parameter onDisk: Whether to use /tmp instead of memory.
  package init(onDisk: Bool = false) throws(HarnessError) {
    let configured = getenv("QUOIN_TEST_DATA").map { String(cString: $0) } ?? ""
    if !configured.isEmpty { try Directory.make(configured) }
    let parent =
      configured.isEmpty ? (!onDisk && Self.canUseMemory ? "/dev/shm" : "/tmp") : configured
    var template = Array("\(parent)/quoin-test-XXXXXX".utf8CString)
    guard mkdtemp(&template) != nil, let absolute = realpath(template, nil) else {
      throw TextFile.failure("create a directory in", parent)
    }
    defer { free(absolute) }
    path = String(cString: absolute)
    // The first attempt may fail while the nodes of a killed test are still writing.
    reaper = try ProcessGroupReaper(
      cleanup: #"rm -rf "$DIRECTORY" || { sleep 1; rm -rf "$DIRECTORY"; }"#,
      variables: ["DIRECTORY=\(path)"])
  }

  /// Leaves the directory behind, for inspection.
  package func keep() { reaper.cancel() }

  /// Tests run programs from their directory. Before Linux 6.6, tmpfs has no O_DIRECT, so a node
  /// would not write as it does in production.
  private static var canUseMemory: Bool {
    var status = statvfs()
    let noExec: UInt = 8  // sys/statvfs.h ST_NOEXEC
    guard statvfs("/dev/shm", &status) == 0, status.f_flag & noExec == 0,
      status.f_bavail * status.f_frsize >= Limits.minFreeMemoryBytes
    else { return false }
    let probe = "quoin-probe-\(UInt64.random(in: 0...UInt64.max))"
    defer { unlink("/dev/shm/" + probe) }
    try? TextFile.write("", to: "/dev/shm/" + probe)
    return PosixFileSystem(root: "/dev/shm").passesPageCache(probe)
  }
}
