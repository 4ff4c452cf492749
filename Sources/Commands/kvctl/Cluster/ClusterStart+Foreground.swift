internal import ChildProcesses
internal import ClusterAdmin
internal import ClusterBootstrap
internal import NodeConfig

extension ClusterStart {
  init(_ cluster: LocalCluster, kvnode: String, dialer: Dialer) {
    self.init(cluster, kvnode: kvnode, monitor: TerminalMonitor(), dialer: dialer)
  }

  /// Starts the nodes, and from now on uses TLS if they do.
  mutating func start(_ nodes: [LocalCluster.Node]) async throws(CommandFailure) {
    if let first = nodes.first { try dialer.encrypt(asNodeWillIn: first.data) }
    try await launch(nodes)
  }

  /// Until Ctrl-C, which stops what was started here.
  /// - Parameter data: the directory, as the user names it.
  func stayInForeground(of data: String) async throws {
    var running = children
    while !Interruption.isRequested, !running.isEmpty {
      try? await Task.sleep(for: .milliseconds(100))
      running.removeAll { node, process in
        guard let ending = process.exitStatus() else { return false }
        Terminal.complain(
          "node \(node.file.id) exited with \(ending); to restart it, run kvctl cluster up "
            + "--data \(data) --node \(node.file.id)")
        return true
      }
    }
    guard Interruption.isRequested else {
      throw CommandFailure(
        """
        all nodes that this command started have exited; see kvnode.log in each node's data \
        directory
        """)
    }
    // By their directories: one that was started again meanwhile is meant too.
    let (ended, _) = try await ClusterShutdown(of: children.map(\.node.data)).finish()
    Terminal.write("stopped \(ended) nodes\n", to: .error)
  }
}
