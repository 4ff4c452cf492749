/// A `faultlab clients` child process that keeps connections open during a failover round.
final class LongLivedClientsProcess {
  /// The number of writing clients, in addition to the requested idle ones.
  static let writingClientCount = 10

  private let process: ChildProcess
  private let output: String
  let count: Int

  /// Starts the process and waits until all clients are connected.
  init(
    idle: Int, to endpoint: String, output: String, reaper: ProcessGroupReaper
  ) async throws(HarnessError) {
    guard let program = ExecutablePaths.ownPath else { throw HarnessError("/proc is not mounted") }
    self.output = output
    count = idle + Self.writingClientCount
    try TextFile.write("", to: output)
    process = try ChildProcess(
      [
        program, "clients", endpoint, "--idle", "\(idle)", "--writing",
        "\(Self.writingClientCount)",
      ],
      log: output, group: reaper.group)
    for _ in 0..<1000 where !TextFile.read(output).contains("connected\n") {
      try? await Task.sleep(for: .milliseconds(10))
    }
    guard process.exitStatus() == nil else {
      throw HarnessError("the clients ended: \(TextFile.read(output).suffix(300))")
    }
  }

  /// Waits up to two seconds for the remaining clients to be disconnected.
  func disconnects(moved: UInt64) async -> ClientDisconnectDelays {
    _ = await process.exitStatus(within: .seconds(2))
    process.killAndWait()
    let records = TextFile.read(output).split(separator: "\n").compactMap {
      ClientDisconnect(line: $0)
    }
    return ClientDisconnectDelays(records, of: count, moved: moved)
  }
}
