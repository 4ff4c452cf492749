internal import Determinism
import Glibc
internal import Replica

/// The threads that work on views and copies of the state, while the event loop goes on.
package final class ScanWorker: Sendable {
  /// Long reads. It pauses after each, which leaves the processors to writes when a client reads
  /// page after page.
  private let scans: Worker<Scan>
  /// Large entries, for which all writes wait.
  private let entries: Worker<Scan>
  private let jobs: Worker<@Sendable () -> Void>

  /// Rests so many times as long as a scan took.
  private static let restFactor: UInt64 = 3
  /// The longest pause in microseconds, so that the next reader does not wait long.
  private static let longestRest: UInt64 = 50_000

  package init(_ mailbox: Mailbox) {
    scans = Worker("scans") { scans, _ in
      BackgroundPriority.take()
      for scan in scans {
        let begun = BootClock.now()
        mailbox.post([scan.carryOut(at: begun)])
        let work = BootClock.now().since(begun).nanoseconds / 1000
        usleep(UInt32(clamping: min(work * Self.restFactor, Self.longestRest)))
      }
    }
    entries = Worker("large-entries") { scans, _ in
      for scan in scans { mailbox.post([scan.carryOut(at: BootClock.now())]) }
    }
    jobs = Worker("responses") { jobs, _ in
      for job in jobs { job() }
    }
  }

  func submit(_ work: [Scan]) {
    for scan in work { (scan.isUrgent ? entries : scans).submit([scan]) }
  }

  /// Runs a step in the making of a large response; after `stop` it is dropped.
  package func run(_ job: @escaping @Sendable () -> Void) { jobs.submit([job]) }

  /// Ends the threads after the work at hand; does not wait for them.
  package func stop() {
    scans.stop()
    entries.stop()
    jobs.stop()
  }
}
