internal import Glibc

/// Tells this machine's processes that its node has a turn to restart, across a reboot too.
///
/// Each process that works under the turn has a shared lock on the file (flock(2)), and the last
/// one gives the turn back. The file is not empty while a process has decided to go on regardless,
/// so that a `systemctl restart` which it runs does not wait again.
final class TurnFile {
  static let standardPath = "/var/lib/quoin-turn"

  private let path: String
  private let descriptor: Int32
  private var hasWaived = false

  /// Nil if the file cannot be opened or created, with the cause in `errno`.
  init?(at path: String) async {
    while true {
      let descriptor = open(path, O_RDWR | O_CLOEXEC | O_CREAT, 0o600)
      guard descriptor >= 0 else { return nil }
      // A waiver ends with its process, even one that was killed.
      if flock(descriptor, LOCK_EX | LOCK_NB) == 0 { _ = ftruncate(descriptor, 0) }
      // The last process has its exclusive lock only while it gives the turn back.
      var status = stat()
      if flock(descriptor, LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK,
        fstat(descriptor, &status) == 0, status.st_nlink > 0
      {
        (self.path, self.descriptor) = (path, descriptor)
        return
      }
      close(descriptor)
      try? await Task.sleep(for: Limits.turnPollInterval)
    }
  }

  deinit { close(descriptor) }

  var isWaived: Bool { lseek(descriptor, 0, SEEK_END) > 0 }

  /// Needs no disk space.
  func waive() { hasWaived = ftruncate(descriptor, 1) == 0 }

  /// Gives up this process's share. Returns true, with an exclusive lock, if it was the last.
  func leave() -> Bool {
    if hasWaived { _ = ftruncate(descriptor, 0) }
    flock(descriptor, LOCK_UN)
    return flock(descriptor, LOCK_EX | LOCK_NB) == 0
  }

  func remove() { unlink(path) }
}
