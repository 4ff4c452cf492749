internal import Glibc

/// Ends the kvnodes of a cluster, however they were started: who holds the lock of a data directory
/// is asked to stop (SIGTERM), and killed when it has not within the time.
struct ClusterShutdown {
  /// How long a node may take to hand leadership over, finish its writes and close: several
  /// elections, and the ten seconds that it gives its last backup.
  static let timeout: Duration = .seconds(15)

  private var running: [NodeProcess] = []
  /// What still runs on one of the directories, and why it was left alone.
  private var refusals: [String] = []

  /// Asks every node on these directories to stop.
  init(of directories: [String]) {
    for directory in directories {
      do throws(CommandFailure) {
        guard let process = try NodeProcess.running(on: directory) else { continue }
        try process.signal(SIGTERM)
        running.append(process)
      } catch {
        refusals.append(error.message)
      }
    }
  }

  /// Waits until they have ended; how many there were, and which of them had to be killed. Throws
  /// when something still runs on one of the directories.
  func finish() async throws -> (ended: Int, killed: [Int32]) {
    let slow = await Self.wait(for: running, atMost: Self.timeout)
    for process in slow { try process.signal(SIGKILL) }
    if let process = await Self.wait(for: slow, atMost: .seconds(5)).first {
      throw CommandFailure(
        "process \(process.pid) runs on \(process.directory) even after SIGKILL: it hangs in the "
          + "kernel; check the disk")
    }
    guard refusals.isEmpty else {
      throw CommandFailure(
        refusals.joined(separator: "; ") + "; stopped \(running.count) other nodes")
    }
    return (running.count, slow.map(\.pid))
  }

  /// Those that still run when all are gone or the time is up.
  private static func wait(
    for processes: [NodeProcess], atMost time: Duration
  ) async -> [NodeProcess] {
    let end = ContinuousClock.now + time
    var left = processes
    while true {
      left.removeAll(where: \.hasEnded)
      guard !left.isEmpty, ContinuousClock.now < end else { return left }
      try? await Task.sleep(for: .milliseconds(20))
    }
  }
}
