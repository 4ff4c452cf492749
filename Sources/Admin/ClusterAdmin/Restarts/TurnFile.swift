internal import Glibc

/// Records, even across a reboot, that this machine's node holds the restart lock (`RestartTurn`).
///
/// Each process that uses the restart lock holds a shared flock(2) on the file, and the last one
/// releases the restart lock. A non-empty file means that a process has decided to restart
/// regardless (a waiver), so that a `systemctl restart` which it runs does not wait again.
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
      // If no other process has the file locked, clear any waiver left by one that was killed.
      if flock(descriptor, LOCK_EX | LOCK_NB) == 0 { _ = ftruncate(descriptor, 0) }
      // Retry while another process holds the exclusive lock to release the turn and unlink this.
      var status = stat()
      if flock(descriptor, LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK,
        fstat(descriptor, &status) == 0, status.st_nlink > 0
      {
        (self.path, self.descriptor) = (path, descriptor)
        return
      }
      close(descriptor)
      try? await Task.sleep(for: Limits.restartLockPollInterval)
    }
  }

  deinit { close(descriptor) }

  var isWaived: Bool { lseek(descriptor, 0, SEEK_END) > 0 }

  /// Marks the restart as proceeding regardless. Extending the file needs no free disk space.
  func waive() { hasWaived = ftruncate(descriptor, 1) == 0 }

  /// Drops this process's shared flock. If no other process has one, locks the file exclusively and
  /// returns true.
  func leave() -> Bool {
    if hasWaived { _ = ftruncate(descriptor, 0) }
    flock(descriptor, LOCK_UN)
    return flock(descriptor, LOCK_EX | LOCK_NB) == 0
  }

  func remove() { unlink(path) }
}
