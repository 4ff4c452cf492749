import Glibc

/// A small tmpfs mount for disk-full tests. It is unmounted on deinitialization.
final class TmpfsDisk: Sendable {
  struct SystemCallError: Error {
    let call: String
    let code: Int32
  }

  private let path: String

  static var isSupported: Bool { geteuid() == 0 }

  /// Mounts the file system at `path`, preserving the directory's contents.
  init(at path: String, megabytes: Int) throws {
    self.path = path
    let before = path + ".before"
    guard rename(path, before) == 0, mkdir(path, 0o700) == 0 else {
      throw SystemCallError(call: "rename \(path)", code: errno)
    }
    try mount(0, megabytes)
    try TestDirectory.copy(before, to: path)
    TestDirectory.remove(before)
  }

  deinit { umount2(path, Int32(MNT_DETACH)) }

  func grow() throws { try mount(UInt(MS_REMOUNT), 1024) }

  private func mount(_ flags: UInt, _ megabytes: Int) throws {
    guard Glibc.mount("quoin-test", path, "tmpfs", flags, "size=\(megabytes)m") == 0 else {
      throw SystemCallError(call: "mount \(path)", code: errno)
    }
  }
}
