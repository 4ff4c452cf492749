internal import Synchronization

/// Prevents spawning a process between creating a file descriptor and marking it close-on-exec.
/// Such a process would inherit the descriptor, and so could keep a connection open that the proxy
/// has closed.
package enum ProcessSpawnLock {
  private static let lock = Mutex<Void>(())

  package static func withLock<Result>(_ body: () -> Result) -> Result {
    lock.withLock { _ in body() }
  }
}
