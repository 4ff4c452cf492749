internal import Glibc

/// A tmpfs that holds one node's data. The fault injector shrinks it to simulate a full disk. The
/// mount disappears when the harness's private mount namespace (`NamespaceSandbox`) ends.
package enum TmpfsDisk {
  private static let megabytes = 1024

  /// The reason why a tmpfs cannot be mounted, or nil if it can.
  package static var unavailableReason: String? {
    geteuid() == 0 ? nil : "only root may mount a small file system"
  }

  /// Mounts a tmpfs on an empty directory.
  static func mount(at path: String) throws(HarnessError) {
    try Directory.make(path)
    try mount(path, 0, bytes: UInt64(megabytes) << 20)
  }

  /// Shrinks the file system to its used size and returns the free bytes reported by statvfs(3).
  static func fill(_ path: String) throws(HarnessError) -> UInt64 {
    let (used, _) = try usage(path)
    try mount(path, UInt(MS_REMOUNT), bytes: used)
    return try usage(path).free
  }

  static func restoreCapacity(_ path: String) throws(HarnessError) {
    try mount(path, UInt(MS_REMOUNT), bytes: UInt64(megabytes) << 20)
  }

  private static func usage(_ path: String) throws(HarnessError) -> (used: UInt64, free: UInt64) {
    var status = statvfs()
    guard statvfs(path, &status) == 0 else { throw TextFile.failure("statvfs", path) }
    let block = UInt64(status.f_frsize)
    return (UInt64(status.f_blocks - status.f_bfree) * block, UInt64(status.f_bfree) * block)
  }

  private static func mount(_ path: String, _ flags: UInt, bytes: UInt64) throws(HarnessError) {
    guard Glibc.mount("qlive", path, "tmpfs", flags, "size=\(bytes)") == 0 else {
      throw TextFile.failure("mount", path)
    }
  }
}
