internal import Glibc

/// A tmpfs that holds one node's data, for tests of a full disk. It is unmounted when this object
/// is deallocated.
package final class TmpfsDisk: Sendable {
  package static let fullSize: UInt64 = 1 << 30

  private let path: String

  package static var isSupported: Bool { geteuid() == 0 }

  /// Mounts the file system at `path`, preserving the directory's contents.
  package init(at path: String, megabytes: UInt64) throws(HarnessError) {
    self.path = path
    let before = path + ".before"
    guard rename(path, before) == 0 else { throw TextFile.failure("rename", path) }
    try Self.mount(at: path, bytes: megabytes << 20)
    try Directory.copyContents(of: before, to: path)
    Directory.remove(before)
  }

  deinit { umount2(path, Int32(MNT_DETACH)) }

  package func grow() throws(HarnessError) { try Self.restoreCapacity(path) }

  /// Mounts a tmpfs that lasts as long as the mount namespace (`NamespaceSandbox`).
  package static func mount(at path: String, bytes: UInt64 = fullSize) throws(HarnessError) {
    try Directory.make(path)
    try mount(path, 0, bytes: bytes)
  }

  /// Shrinks the file system to its used size and returns the free bytes reported by statvfs(3).
  package static func fill(_ path: String) throws(HarnessError) -> UInt64 {
    let (used, _) = try usage(path)
    try mount(path, UInt(MS_REMOUNT), bytes: used)
    return try usage(path).free
  }

  package static func restoreCapacity(_ path: String) throws(HarnessError) {
    try mount(path, UInt(MS_REMOUNT), bytes: fullSize)
  }

  private static func usage(_ path: String) throws(HarnessError) -> (used: UInt64, free: UInt64) {
    var status = statvfs()
    guard statvfs(path, &status) == 0 else { throw TextFile.failure("statvfs", path) }
    let block = UInt64(status.f_frsize)
    return (UInt64(status.f_blocks - status.f_bfree) * block, UInt64(status.f_bfree) * block)
  }

  private static func mount(_ path: String, _ flags: UInt, bytes: UInt64) throws(HarnessError) {
    guard Glibc.mount("quoin-test", path, "tmpfs", flags, "size=\(bytes)") == 0 else {
      throw TextFile.failure("mount", path)
    }
  }
}
