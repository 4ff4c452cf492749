import Glibc

/// Prints the seed that was running when the simulated code crashed.
///
/// The messages are prepared in advance, because a signal handler can safely call only a few
/// functions, such as write(2); see signal-safety(7). If several simulations run in parallel, all
/// of their seeds are printed.
enum CrashSeedReporter {
  private static let messageCapacity = 256
  private static let jobs = 64
  nonisolated(unsafe) private static let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(
    capacity: messageCapacity * jobs)
  nonisolated(unsafe) private static let messageLengths = UnsafeMutableBufferPointer<Int>.allocate(
    capacity: jobs)
  private static let isReady: Bool = {
    messageLengths.initialize(repeating: 0)
    for number in [SIGILL, SIGTRAP, SIGABRT, SIGSEGV] {
      signal(number, CrashSeedReporter.handleSignal)
    }
    return true
  }()

  /// Sets the message to print for a parallel job if the process crashes.
  /// - Parameter job: The job's index, below 64.
  static func set(_ text: String, job: Int = 0) {
    guard isReady else { return }
    var count = 0
    for byte in "trapped in: \(text)".utf8.prefix(messageCapacity) {
      buffer[job * messageCapacity + count] = byte
      count += 1
    }
    messageLengths[job] = count
  }

  private static let handleSignal: @convention(c) (Int32) -> Void = { number in
    for job in 0..<CrashSeedReporter.jobs where CrashSeedReporter.messageLengths[job] > 0 {
      _ = write(
        STDERR_FILENO,
        CrashSeedReporter.buffer.baseAddress?.advanced(by: job * CrashSeedReporter.messageCapacity),
        CrashSeedReporter.messageLengths[job])
    }
    signal(number, SIG_DFL)
    raise(number)
  }
}
