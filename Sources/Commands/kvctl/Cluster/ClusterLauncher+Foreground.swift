internal import ChildProcesses
internal import ClusterAdmin
internal import ClusterBootstrap
internal import NodeConfig

extension ClusterLauncher {
  init(_ cluster: LocalCluster, kvnode: String, dialer: Dialer) {
    self.init(cluster, kvnode: kvnode, monitor: TerminalProgressMonitor(), dialer: dialer)
  }

  /// Starts the nodes, and enables TLS on the dialer if the nodes are configured for it.
  mutating func start(_ nodes: [LocalCluster.Node]) async throws(CommandFailure) {
    if let first = nodes.first { try dialer.encrypt(asStartingNodeIn: first.data) }
    try await launch(nodes)
  }

  /// Waits for Ctrl-C, then stops the nodes that this process started.
  /// - Parameter data: the cluster directory as the user specified it.
  func stayInForeground(of data: String) async throws {
    var running = children
    while !InterruptSignal.isRequested, !running.isEmpty {
      try? await Task.sleep(for: .milliseconds(100))
      running.removeAll { node, process in
        guard let status = process.exitStatus() else { return false }
        Terminal.printError(
          "node \(node.file.id) exited with \(status); to restart it, run kvctl cluster up "
            + "--data \(data) --node \(node.file.id)")
        return true
      }
    }
    guard InterruptSignal.isRequested else {
      throw CommandFailure(
        """
        all nodes that this command started have exited; see kvnode.log in each node's data \
        directory
        """)
    }
    // Stop nodes by data directory rather than PID, to include any that were restarted meanwhile.
    let (ended, _) = try await ClusterShutdown(of: children.map(\.node.data)).finish()
    Terminal.write("stopped \(ended) nodes\n", to: .error)
  }
}
