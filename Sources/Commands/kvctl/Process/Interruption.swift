internal import Glibc
internal import Synchronization

/// Ctrl-C and SIGTERM as a flag that long work looks at, so that it ends tidily.
enum Interruption {
  private static let happened = Atomic<Bool>(false)

  /// From now on the signals only set the flag.
  /// - Parameter includingHangup: also the loss of the terminal, unless nohup(1) ignores that.
  static func watch(includingHangup: Bool = false) {
    // The flag must exist before a signal handler touches it.
    happened.store(false, ordering: .relaxed)
    var numbers = [SIGINT, SIGTERM]
    // SIG_DFL is the null pointer.
    if includingHangup, signal(SIGHUP, SIG_IGN) == nil { numbers.append(SIGHUP) }
    for number in numbers {
      signal(number) { _ in Interruption.happened.store(true, ordering: .relaxed) }
    }
  }

  /// The signals end the process again, for work that may block and leaves nothing to clean up.
  static func stopWatching() {
    for number in [SIGINT, SIGTERM] { signal(number, SIG_DFL) }
  }

  static var isRequested: Bool { happened.load(ordering: .relaxed) }
}
