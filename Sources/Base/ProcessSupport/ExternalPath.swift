internal import Dispatch
internal import Synchronization

/// A file or directory outside the data directory. A call on it may never return, as on a dead NFS
/// mount, and must then hold up nothing else (decision 83).
///
/// The jobs of a path run in order, on a thread that exists while there are any. A hung path
/// therefore costs one thread.
package struct ExternalPath: Sendable {
  /// A call on the path has missed its deadline.
  package struct Timeout: Error, CustomStringConvertible {
    package let description: String
  }

  private struct Backlog {
    var jobs: [@Sendable () -> Void] = []
    /// When the running job began. Nil without a thread.
    var busySince: SuspendingClock.Instant?
  }

  package static let timeoutSeconds = 3
  private static let backlogs = Mutex<[String: Backlog]>([:])

  package let path: String

  package init(_ path: String) { self.path = path }

  package var timeout: Timeout {
    Timeout(description: "\(path) does not respond; check its file system")
  }

  /// Whether a job has been running for longer than the timeout.
  package var isHung: Bool {
    let since = Self.backlogs.withLock { $0[path]?.busySince }
    return since.map { $0.duration(to: .now) >= .seconds(Self.timeoutSeconds) } ?? false
  }

  /// Queues `job` for the path's thread without blocking. The caller must limit the queue's length.
  package func submit(_ job: @escaping @Sendable () -> Void) {
    Self.backlogs.withLock { backlogs in
      backlogs[path, default: Backlog()].jobs.append(job)
      // If no thread can be created, the next job tries again.
      guard backlogs[path]?.busySince == nil, DedicatedThread.start("external", drain) == 0 else {
        return
      }
      backlogs[path]?.busySince = .now
    }
  }

  /// Blocks the caller until `body` returns, or for the timeout. Throws at once if the path hangs.
  package func wait<Value: Sendable>(for body: @escaping @Sendable () -> Value) throws(Timeout)
    -> Value
  {
    guard !isHung else { throw timeout }
    let (result, done) = (ResultBox<Value>(), DispatchSemaphore(value: 0))
    submit {
      let value = body()
      result.value.withLock { $0 = value }
      done.signal()
    }
    _ = done.wait(timeout: .now() + .seconds(Self.timeoutSeconds))
    guard let value = result.value.withLock({ $0 }) else { throw timeout }
    return value
  }

  private final class ResultBox<Value: Sendable>: Sendable {
    let value = Mutex<Value?>(nil)
  }

  @Sendable private func drain() {
    while let jobs = takeJobs() {
      for job in jobs {
        Self.backlogs.withLock { $0[path]?.busySince = .now }
        job()
      }
    }
  }

  private func takeJobs() -> [@Sendable () -> Void]? {
    Self.backlogs.withLock { backlogs in
      guard let jobs = backlogs.removeValue(forKey: path)?.jobs, !jobs.isEmpty else { return nil }
      backlogs[path] = Backlog(busySince: .now)
      return jobs
    }
  }
}
