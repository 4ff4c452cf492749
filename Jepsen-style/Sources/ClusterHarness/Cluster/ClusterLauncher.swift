internal import Glibc
internal import Synchronization

/// Starts and stops the kvnode processes of a test cluster.
package final class ClusterLauncher: Sendable {
  private struct Node {
    let process: ChildProcess
    /// Whether `kill` or `stop` was called for this process.
    var isExitExpected = false
  }

  /// Returns the files and addresses of a node, which need not be a member yet.
  package let spec: @Sendable (Int) -> NodeSpec
  private let kvnode: String
  /// Nil if the nodes are daemons.
  private let reaper: ProcessGroupReaper?
  private let nodes = Mutex<[Int: Node]>([:])

  /// Creates a launcher whose nodes end with it, even if this process is killed.
  package init(kvnode: String, spec: @escaping @Sendable (Int) -> NodeSpec) throws(HarnessError) {
    (self.kvnode, self.spec) = (kvnode, spec)
    reaper = try ProcessGroupReaper()
  }

  /// Creates a launcher whose nodes outlive this process. It finds them by their PID files, so it
  /// continues from whatever an earlier command left.
  package init(daemon kvnode: String, spec: @escaping @Sendable (Int) -> NodeSpec) {
    (self.kvnode, self.spec, reaper) = (kvnode, spec, nil)
  }

  deinit { killAll() }

  /// Starts a node from its configuration file, unless it is running.
  ///
  /// - Parameters:
  ///   - program: A kvnode binary to run instead of the one under test.
  ///   - wrapper: A command that runs the node, after the prefix in its `NodeSpec`.
  ///   - variables: Additional environment variables.
  ///   - errors: A file for standard error instead of the log. A daemon cannot have one.
  package func start(
    _ id: Int, _ arguments: [String] = [], program: String? = nil, wrapper: [String] = [],
    variables: [String] = [], errors: String? = nil
  ) throws(HarnessError) {
    if let process = process(id), process.exitStatus() == nil { return }
    let spec = spec(id)
    let command = command(spec, wrapper + [program ?? kvnode]) + arguments
    guard let reaper else {
      return try ChildProcess.startDaemon(["env"] + variables + command, at: spec.stem)
    }
    let process = try ChildProcess(
      command, log: spec.log, errors: errors, group: reaper.group, variables: variables)
    nodes.withLock { $0[id] = Node(process: process) }
  }

  /// Starts a process that is not one of the nodes, such as a clone. It runs until it is released.
  package func startExtra(_ spec: NodeSpec) throws(HarnessError) -> ChildProcess {
    try ChildProcess(command(spec, [kvnode]), log: spec.log, group: reaper?.group)
  }

  private func command(_ spec: NodeSpec, _ program: [String]) -> [String] {
    spec.commandPrefix + program + ["--config", spec.configurationFile]
  }

  /// The node's latest process. For a daemon, it is nil once the process has exited.
  package func process(_ id: Int) -> ChildProcess? {
    reaper == nil ? ChildProcess.daemon(at: spec(id).stem) : nodes.withLock { $0[id]?.process }
  }

  /// Sends SIGKILL, waits for the exit, and returns whether the signal ended the process.
  @discardableResult
  package func kill(_ id: Int) -> Bool {
    guard let process = expectExit(of: id) else { return false }
    process.killAndWait()
    return [.signal(SIGKILL), .unknown].contains(process.exitStatus())
  }

  /// Sends SIGTERM, then SIGKILL after `timeout`. Returns nil if the node was not running.
  package func stop(_ id: Int, within timeout: Duration) async -> ChildProcess.ExitStatus? {
    guard let process = expectExit(of: id) else { return nil }
    process.signal(SIGTERM)
    _ = await process.exitStatus(within: timeout)
    process.killAndWait()
    return process.exitStatus()
  }

  /// Kills all nodes simultaneously, unless they are daemons.
  package func killAll() {
    let all = nodes.withLock { $0.values.map(\.process) }
    for process in all { process.signal(SIGKILL) }
    for process in all { process.killAndWait() }
  }

  /// Returns the exit status of a node that has exited without `kill` or `stop`.
  package func unexpectedExit(of id: Int) -> ChildProcess.ExitStatus? {
    nodes.withLock { $0[id] }.flatMap { $0.isExitExpected ? nil : $0.process.exitStatus() }
  }

  /// Returns the node's process if it is running.
  private func expectExit(of id: Int) -> ChildProcess? {
    nodes.withLock { $0[id]?.isExitExpected = true }
    return process(id).flatMap { $0.exitStatus() == nil ? $0 : nil }
  }
}
