internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Glibc
internal import Histories
internal import KeyValueClient
internal import Properties
internal import RaftTypes

/// Runs beside every workload: etcd's own `etcdctl` and a client of `/v1` read, write and
/// compare-and-set the same keys, and their joint history must be linearizable.
struct EtcdClients: Sendable {
  let recording: Recording
  private let nodes: LiveNodes
  private let folder: String
  private let ring = KeyRing("etcd", width: 2, lifetime: 500)
  private let etcdctl: LiveClient
  private let native: LiveClient

  /// Why it cannot run on this machine.
  static var obstacle: String? {
    Command.exists("etcdctl") ? nil : "etcdctl is not installed (Debian: etcd-client)"
  }

  init(_ nodes: LiveNodes, in folder: String, _ watch: Stopwatch) {
    (self.nodes, self.folder, recording) = (nodes, folder, Recording(watch))
    let store = nodes.client(asRoot: false, deadline: .seconds(2), replyTimeout: .seconds(1))
    etcdctl = LiveClient(process: .client(0), store: store, recording: recording)
    native = LiveClient(process: .client(1), store: store, recording: recording)
  }

  /// Until the recording is over.
  func run(_ dice: Dice) async {
    var dice = dice
    let nativeDice = dice.split()
    async let beside: Void = runNative(nativeDice)
    var seen: [String: String] = [:]
    while !recording.isOver {
      await act(at: nodes.ids.pick(&dice), &seen, &dice)
      // Each request starts a process.
      try? await Task.sleep(for: .milliseconds(100 + dice.below(200)))
    }
    await beside
  }

  /// What is wrong with the history.
  /// - Parameter end: of the faults.
  func complaints(after end: UInt64) -> [String] {
    let (history, verdict) = (recording.history, check(recording.history, as: .register))
    guard case .holds = verdict else { return ["etcdctl and /v1: \(verdict)"] }
    let isServed = history.operations.contains {
      $0.process == etcdctl.process && $0.outcome == .ok && $0.invokedAt ?? 0 >= end
    }
    return recording.harnessErrors + (isServed ? [] : ["etcdctl got no response after the faults"])
  }

  var succeeded: Int {
    recording.history.operations.count { $0.process == etcdctl.process && $0.outcome == .ok }
  }

  private func runNative(_ dice: Dice) async {
    var dice = dice
    while !recording.isOver {
      let (key, value) = (ring.keys().pick(&dice), ring.nextValue())
      if dice.chance(4, in: 5) {
        _ = await RegisterWorkload.read(key, native)
      } else {
        await native.record("write", key: .text(key), .integer(value)) { () throws(ClientError) in
          try await native.store.write(key, "\(value)")
          return .ok(nil)
        }
      }
      try? await Task.sleep(for: .milliseconds(50 + dice.below(50)))
    }
  }

  private func act(at node: NodeID, _ seen: inout [String: String], _ dice: inout Dice) async {
    let (key, value) = (ring.keys().pick(&dice), ring.nextValue())
    switch (dice.below(3), seen[key]) {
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
        let lines = try await run(["get", key], at: node)
        seen[key] = lines.firstIndex(of: key).flatMap { lines.dropFirst($0 + 1).first }
        return .ok(HistoryValue(number: seen[key]))
      }
    }
  }

  /// The lines that it printed. Whatever a failed run says, its outcome counts as unknown.
  private func run(
    _ words: [String], input: String = "", at node: NodeID
  ) async throws(ClientError) -> [String] {
    let (script, log) = (folder + "/etcdctl.in", folder + "/etcdctl.out")
    var options = ["--dial-timeout", "1s", "--command-timeout", "2s", "--endpoints"]
    options.append((nodes.security == nil ? "http://" : "https://") + "\(nodes.endpoint(node))")
    if let file = nodes.security?.authorityFile {
      options += [
        "--cacert", file, "--user", "\(LiveSecurity.user.name):\(LiveSecurity.user.password)",
      ]
    }
    try? TextFile.write(input, to: script)
    unlink(log)
    let descriptor = open(script, O_RDONLY | O_CLOEXEC)
    defer { close(descriptor) }
    let process = try? ChildProcess(
      ["etcdctl"] + options + words, log: log, input: descriptor, variables: ["ETCDCTL_API=3"])
    let ending = await process?.ended(within: .seconds(5))
    let output = TextFile.read(log)
    guard ending == .exit(0) else {
      // A correct password is never called wrong, and a granted permission never missing.
      let isDenied = output.contains("invalid user ID") || output.contains("permission denied")
      throw ClientError(
        isDenied ? .permissionDenied : .timeout, output, outcome: .unknown, retryable: false)
    }
    return output.split(separator: "\n").map(String.init)
  }
}
