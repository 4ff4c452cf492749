internal import Glibc
internal import Synchronization

/// Records SIGINT and SIGTERM in a flag that long operations poll, so that they can stop cleanly.
enum InterruptSignal {
  private static let received = Atomic<Bool>(false)

  /// Installs signal handlers that only set the flag.
  /// - Parameter includingHangup: also handle SIGHUP, unless it is ignored, as under nohup(1).
  static func watch(includingHangup: Bool = false) {
    // Initialize the lazy static flag now, because doing so in a signal handler is not
    // async-signal-safe.
    received.store(false, ordering: .relaxed)
    var numbers = [SIGINT, SIGTERM]
    // Handle SIGHUP only if its previous disposition was SIG_DFL, which `signal` returns as nil.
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
