internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Glibc
internal import Histories
internal import KeyValueClient
internal import Properties
internal import RaftTypes

/// A background workload with two clients: `etcdctl` and a client of Quoin's native API. Both run
/// reads, writes and compare-and-set operations on the same keys. Their combined history must be
/// linearizable.
struct EtcdctlWorkload: Sendable {
  let recording: SharedHistoryRecorder
  private let nodes: ClusterProcesses
  private let directory: String
  private let keySet = RotatingKeySet("etcd", width: 2, lifetime: 500)
  private let etcdctl: WorkloadClient
  private let native: WorkloadClient

  /// The reason why etcdctl cannot be used, or nil if it is installed.
  static var unavailableReason: String? {
    ExternalCommand.exists("etcdctl") ? nil : "etcdctl is not installed (Debian: etcd-client)"
  }

  init(_ nodes: ClusterProcesses, in directory: String, _ stopwatch: Stopwatch) {
    (self.nodes, self.directory, recording) = (nodes, directory, SharedHistoryRecorder(stopwatch))
    let store = nodes.client(asRoot: false, deadline: .seconds(2), replyTimeout: .seconds(1))
    etcdctl = WorkloadClient(process: .client(0), store: store, recording: recording)
    native = WorkloadClient(process: .client(1), store: store, recording: recording)
  }

  /// Runs both clients until the recording ends.
  func run(_ random: SeededRandom) async {
    var random = random
    let nativeRandom = random.split()
    async let nativeTask: Void = runNative(nativeRandom)
    var seen: [String: String] = [:]
    while !recording.isFinished {
      await performOperation(at: nodes.ids.pick(&random), &seen, &random)
      // Keep the rate low, because each request spawns a process.
      try? await Task.sleep(for: .milliseconds(100 + random.below(200)))
    }
    await nativeTask
  }

  /// Reads through every node, and returns the violations found. Call it after `run`.
  func finish() async -> [String] {
    var problems: [String] = []
    for node in nodes.ids {
      // A restarted node hashes the password again, which takes seconds on a busy machine.
      // The reads are recorded, so that etcdctl is in the history even if all else timed out.
      let key = keySet.keys()[0]
      var failure: ClientError?
      await etcdctl.record("read", key: .text(key)) { () throws(ClientError) in
        do throws(ClientError) {
          return .ok(HistoryValue(number: try await read(key, at: node, dialSeconds: 10)))
        } catch {
          failure = error
          throw error
        }
      }
      if let failure {
        problems.append("etcdctl failed at \(node) after the faults: \(failure.message)")
      }
    }
    let verdict = check(recording.history, as: .register)
    guard case .holds = verdict else { return ["etcdctl and /v1: \(verdict)"] + problems }
    return recording.harnessErrors + problems
  }

  var succeeded: Int {
    recording.history.operations.count { $0.process == etcdctl.process && $0.outcome == .ok }
  }

  private func runNative(_ random: SeededRandom) async {
    var random = random
    while !recording.isFinished {
      let (key, value) = (keySet.keys().pick(&random), keySet.nextValue())
      if random.chance(4, in: 5) {
        _ = await RegisterWorkload.read(key, native)
      } else {
        await native.record("write", key: .text(key), .integer(value)) { () throws(ClientError) in
          try await native.store.write(key, "\(value)")
          return .ok(nil)
        }
      }
      try? await Task.sleep(for: .milliseconds(50 + random.below(50)))
    }
  }

  private func performOperation(
    at node: NodeID, _ seen: inout [String: String], _ random: inout SeededRandom
  ) async {
    let (key, value) = (keySet.keys().pick(&random), keySet.nextValue())
    switch (random.below(3), seen[key]) {
    case (0, _):
      await etcdctl.record("write", key: .text(key), .integer(value)) { () throws(ClientError) in
        _ = try await run(["put", key, "\(value)"], at: node)
        return .ok(nil)
      }
    case (1, let old?):
      let pair: [HistoryValue] = [HistoryValue(number: old), .integer(value)]
      await etcdctl.record("cas", key: .text(key), .list(pair)) { () throws(ClientError) in
        let script = "value(\"\(key)\") = \"\(old)\"\n\nput \(key) \(value)\n\n\n"
        let output = try await run(["txn"], input: script, at: node)
        return .ok(output.contains("SUCCESS") ? nil : .boolean(false))
      }
    case _:
      await etcdctl.record("read", key: .text(key)) { () throws(ClientError) in
        seen[key] = try await read(key, at: node)
        return .ok(HistoryValue(number: seen[key]))
      }
    }
  }

  private func read(
    _ key: String, at node: NodeID, dialSeconds: Int = 1
  ) async throws(ClientError) -> String? {
    let lines = try await run(["get", key], at: node, dialSeconds: dialSeconds)
    return lines.firstIndex(of: key).flatMap { lines.dropFirst($0 + 1).first }
  }

  /// Runs etcdctl and returns its output lines. Every failure counts as an unknown outcome.
  private func run(
    _ arguments: [String], input: String = "", at node: NodeID, dialSeconds: Int = 1
  ) async throws(ClientError) -> [String] {
    let (script, log) = (directory + "/etcdctl.in", directory + "/etcdctl.out")
    // The command's timeout starts before etcdctl connects and logs in.
    var options = ["--dial-timeout", "\(dialSeconds)s", "--command-timeout", "\(dialSeconds + 1)s"]
    options.append("--endpoints")
    options.append((nodes.security == nil ? "http://" : "https://") + "\(nodes.endpoint(node))")
    if let file = nodes.security?.caFile {
      options += [
        "--cacert", file, "--user",
        "\(ClusterSecuritySetup.user.name):\(ClusterSecuritySetup.user.password)",
      ]
    }
    try? TextFile.write(input, to: script)
    unlink(log)
    let process = try? ChildProcess(
      ["etcdctl"] + options + arguments, log: log, input: script, variables: ["ETCDCTL_API=3"])
    let exitStatus = await process?.exitStatus(within: .seconds(dialSeconds + 4))
    let output = TextFile.read(log)
    guard exitStatus == .exit(0) else {
      // The test user's credentials and permissions are valid, so a denial must fail the run
      // instead of counting as a timeout.
      let isDenied = output.contains("invalid user ID") || output.contains("permission denied")
      throw ClientError(
        isDenied ? .permissionDenied : .timeout, output, outcome: .unknown, retryable: false)
    }
    return output.split(separator: "\n").map(String.init)
  }
}
