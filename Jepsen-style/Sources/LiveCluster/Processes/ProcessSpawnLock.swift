internal import Synchronization

/// Serializes descriptor creation with process spawning. A process spawned before a new descriptor
/// is marked close-on-exec would inherit it and keep a connection open after the proxy closed it.
enum ProcessSpawnLock {
  private static let lock = Mutex<Void>(())

  static func withLock<Result>(_ body: () -> Result) -> Result {
    lock.withLock { _ in body() }
  }
}
