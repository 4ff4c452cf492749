internal import Determinism
import Glibc
internal import ProcessSupport
internal import Replica

/// Background threads that work on views and copies of the store, off the event loop.
package final class KVStoreBackgroundThreads: Sendable {
  /// Runs long reads, pausing after each so that a paginating client does not starve writes of CPU.
  private let scans: WorkerThread<BackgroundKVStoreJob>
  /// The thread that applies large log entries. It is not throttled, because all later writes wait
  /// for it.
  private let entries: WorkerThread<BackgroundKVStoreJob>
  private let jobs: WorkerThread<@Sendable () -> Void>

  /// The pause after a scan, as a multiple of its duration.
  private static let pauseFactor: UInt64 = 3
  /// The longest pause in microseconds, so that the next reader does not wait long.
  private static let pauseCap: UInt64 = 50_000

  package init(_ mailbox: ReplicaMailbox) {
    scans = WorkerThread("scans") { scans, _ in
      BackgroundThreadPriority.apply()
      for scan in scans {
        let startTime = BootClock.now()
        mailbox.post([scan.run(at: startTime)])
        let work = BootClock.now().since(startTime).nanoseconds / 1000
        usleep(UInt32(clamping: min(work * Self.pauseFactor, Self.pauseCap)))
      }
    }
    entries = WorkerThread("large-entries") { scans, _ in
      for scan in scans { mailbox.post([scan.run(at: BootClock.now())]) }
    }
    jobs = WorkerThread("responses") { jobs, _ in
      for job in jobs { job() }
    }
  }

  func submit(_ work: [BackgroundKVStoreJob]) {
    for scan in work { (scan.isUrgent ? entries : scans).submit([scan]) }
  }

  /// Runs `job`, which builds part of a large response, on a background thread. Does nothing after
  /// `stop`. Safe to call from any thread.
  package func run(_ job: @escaping @Sendable () -> Void) { jobs.submit([job]) }

  /// Stops the threads after their queued work, without waiting for them.
  package func stop() {
    scans.stop()
    entries.stop()
    jobs.stop()
  }
}
