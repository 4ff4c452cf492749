internal import Glibc
internal import Synchronization

/// Records SIGINT and SIGTERM in a flag that long operations poll, so that they can stop cleanly.
enum InterruptSignal {
  private static let received = Atomic<Bool>(false)

  /// Installs signal handlers that only set the flag.
  /// - Parameter includingHangup: also handle SIGHUP, unless it is ignored, as under nohup(1).
  static func watch(includingHangup: Bool = false) {
    // The flag must exist before a signal handler touches it.
    received.store(false, ordering: .relaxed)
    var numbers = [SIGINT, SIGTERM]
    // SIG_DFL is the null pointer.
    if includingHangup, signal(SIGHUP, SIG_IGN) == nil { numbers.append(SIGHUP) }
    for number in numbers {
      signal(number) { _ in InterruptSignal.received.store(true, ordering: .relaxed) }
    }
  }

  /// Restores the default handlers, for work that may block and needs no cleanup.
  static func stopWatching() {
    for number in [SIGINT, SIGTERM] { signal(number, SIG_DFL) }
  }

  static var isRequested: Bool { received.load(ordering: .relaxed) }
}
