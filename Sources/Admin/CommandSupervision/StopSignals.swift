internal import Glibc
internal import Synchronization

/// Catches termination signals, so that kvctl can stop its command and release its lock first.
package enum StopSignals {
  struct ReceivedSignal {
    let number: Int32
    /// Whether the signal came from the keyboard, such as Ctrl-C. The terminal has then also
    /// delivered it to the child command.
    let isKeystroke: Bool
  }

  /// The last signal number, negated if it came from the keyboard, or 0 if none is pending.
  private static let last = Atomic<Int32>(0)
  private static let ignoresKeystrokes = Atomic<Bool>(false)

  /// Installs handlers that record the signals instead of terminating the process.
  package static func installHandlers() {
    // Swift initializes static properties on first use. Access `last` and `ignoresKeystrokes` now,
    // so that they are not initialized inside a signal handler.
    last.store(0, ordering: .relaxed)
    // Shell scripts start background jobs with SIGINT ignored. In that case, keep ignoring Ctrl-C,
    // but still handle signals sent by kill(1).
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

  /// The last signal that `take` has not consumed yet.
  static var pending: ReceivedSignal? { received(last.load(ordering: .relaxed)) }

  static func take() -> ReceivedSignal? { received(last.exchange(0, ordering: .relaxed)) }

  /// Ends kvctl as the signal would have, so that a shell or systemd sees the cause.
  static func exit(by number: Int32) -> Never {
    // Do not re-raise SIGQUIT, which would dump core after a graceful stop.
    if number != SIGQUIT {
      signal(number, SIG_DFL)
      // Unblock and raise the signal on this thread. Worker threads block signals, and delivery to
      // another thread could come after the `exit` below.
      var unblocked = sigset_t()
      sigaddset(&unblocked, number)
      pthread_sigmask(SIG_UNBLOCK, &unblocked, nil)
      raise(number)
    }
    Glibc.exit(128 + number)
  }

  private static func received(_ value: Int32) -> ReceivedSignal? {
    value == 0 ? nil : ReceivedSignal(number: abs(value), isKeystroke: value < 0)
  }

  private static func isIgnored(_ number: Int32) -> Bool {
    var current = sigaction()
    sigaction(number, nil, &current)
    return unsafeBitCast(current.__sigaction_handler.sa_handler, to: Int.self) == 1
  }
}
