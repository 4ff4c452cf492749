internal import Glibc
internal import Synchronization

/// The signals that tell kvctl to stop, caught so that it can end its command and release its lock.
package enum StopSignals {
  struct Received {
    let number: Int32
    /// Ctrl-C or Ctrl-\, which the terminal has sent to the command too.
    let isKeystroke: Bool
  }

  /// Negative for a keystroke.
  private static let last = Atomic<Int32>(0)
  private static let ignoresKeystrokes = Atomic<Bool>(false)

  /// From now on they are only recorded.
  package static func catchAll() {
    // Both must be initialised before a signal handler touches them.
    last.store(0, ordering: .relaxed)
    // This is how a script keeps Ctrl-C from its background jobs. kill(1) still counts.
    ignoresKeystrokes.store(isIgnored(SIGINT), ordering: .relaxed)
    var action = sigaction()
    action.sa_flags = SA_SIGINFO | SA_RESTART
    action.__sigaction_handler.sa_sigaction = { number, info, _ in
      let isKeystroke = number != SIGHUP && (info?.pointee.si_code ?? 0) > 0
      if isKeystroke, StopSignals.ignoresKeystrokes.load(ordering: .relaxed) { return }
      StopSignals.last.store(isKeystroke ? -number : number, ordering: .relaxed)
    }
    // Under nohup, SIGHUP stays ignored.
    for number in [SIGINT, SIGQUIT, SIGTERM] + (isIgnored(SIGHUP) ? [] : [SIGHUP]) {
      sigaction(number, &action, nil)
    }
  }

  /// The last one received and not yet taken.
  static var pending: Received? { received(last.load(ordering: .relaxed)) }

  static func take() -> Received? { received(last.exchange(0, ordering: .relaxed)) }

  /// Ends kvctl as the signal would have, so that a shell or systemd sees the cause.
  static func exit(by number: Int32) -> Never {
    // Nobody wants a core dump of an orderly stop.
    if number != SIGQUIT {
      signal(number, SIG_DFL)
      // Worker threads block signals, and another thread might take it only after `exit` below.
      var unblocked = sigset_t()
      sigaddset(&unblocked, number)
      pthread_sigmask(SIG_UNBLOCK, &unblocked, nil)
      raise(number)
    }
    Glibc.exit(128 + number)
  }

  private static func received(_ value: Int32) -> Received? {
    value == 0 ? nil : Received(number: abs(value), isKeystroke: value < 0)
  }

  private static func isIgnored(_ number: Int32) -> Bool {
    var current = sigaction()
    sigaction(number, nil, &current)
    return unsafeBitCast(current.__sigaction_handler.sa_handler, to: Int.self) == 1
  }
}
