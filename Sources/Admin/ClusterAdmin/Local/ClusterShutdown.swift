internal import AdminSupport
internal import Glibc

/// Stops the kvnodes of a cluster, however they were started. The process that has locked a data
/// directory gets SIGTERM, and SIGKILL after a timeout.
package struct ClusterShutdown {
  /// How long a node may take to hand leadership over, finish its writes and close: several
  /// elections, and the ten seconds that it gives its last backup.
  static let timeout: Duration = .seconds(15)

  private var running: [NodeProcess] = []
  /// What still runs on one of the directories, and why it was left alone.
  private var problems: [String] = []

  /// Sends SIGTERM to every node on these directories.
  package init(of directories: [String]) {
    for directory in directories {
      do throws(CommandFailure) {
        guard let process = try NodeProcess.running(on: directory) else { continue }
        try process.signal(SIGTERM)
        running.append(process)
      } catch {
        problems.append(error.message)
      }
    }
  }

  /// Waits until they have exited. Throws if a process still runs on one of the directories.
  /// - Returns: how many there were, and which of them were killed.
  package func finish() async throws -> (ended: Int, killed: [Int32]) {
    let slow = await Self.wait(for: running, atMost: Self.timeout)
    for process in slow { try process.signal(SIGKILL) }
    if let process = await Self.wait(for: slow, atMost: .seconds(5)).first {
      throw CommandFailure(
        "process \(process.pid) still uses \(process.directory) after SIGKILL: it is blocked "
          + "in the kernel; check the disk")
    }
    guard problems.isEmpty else {
      throw CommandFailure(
        problems.joined(separator: "; ") + "; stopped \(running.count) other nodes")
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
