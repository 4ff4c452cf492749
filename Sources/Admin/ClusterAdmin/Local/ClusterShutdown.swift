internal import AdminSupport
internal import Glibc

/// Stops the kvnodes of a cluster, however they were started. The process that has locked a data
/// directory gets SIGTERM, and SIGKILL after a timeout.
package struct ClusterShutdown {
  /// The maximum time for a node to transfer leadership, finish its writes and exit. Allows for
  /// several elections plus 10 seconds for the final backup.
  static let timeout: Duration = .seconds(15)

  private var running: [NodeProcess] = []
  /// A message for each process that could not be stopped.
  private var problems: [String] = []

  /// Sends SIGTERM to every kvnode process that uses one of these data directories.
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

  /// Waits until the nodes have exited. Throws if a process still uses one of the directories.
  /// - Returns: the number of nodes stopped, and the PIDs that needed SIGKILL.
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

  /// Waits for the processes to exit, and returns those still running at the timeout.
  private static func wait(
    for processes: [NodeProcess], atMost time: Duration
  ) async -> [NodeProcess] {
    let end = ContinuousClock.now + time
    var remaining = processes
    while true {
      remaining.removeAll(where: \.hasExited)
      guard !remaining.isEmpty, ContinuousClock.now < end else { return remaining }
      try? await Task.sleep(for: .milliseconds(20))
    }
  }
}
