internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

struct ClusterWaitCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "wait", abstract: "Wait until the cluster has settled after a restart.",
    discussion: """
      Waits until every voter has caught up, no address is moving, and every node has reported its \
      health for each service address. Exits with 1 after --timeout.

      Examples:
        kvctl cluster wait --timeout 2m
      """)

  @OptionGroup var connection: ConnectionOptions

  /// A node that has caught up reports on its addresses slightly later, so one poll is not enough.
  private static let requiredPasses = 3

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let deadline = ContinuousClock.now + connection.timeout.duration
    var (commit, passes) = (LogIndex.zero, 0)
    while passes < Self.requiredPasses {
      let status = try await client.status()
      let check = StopCheck(status)
      var obstacle = check.pendingRecovery(through: commit)
      commit = status.nodes.map(\.commitIndex).max() ?? commit
      if obstacle == nil, status.level > .first {
        obstacle = MaintenanceReadiness.obstacle(in: try await client.serviceAddresses())
      }
      if let obstacle, ContinuousClock.now >= deadline {
        throw CommandFailure("\(obstacle): see kvctl status before you stop another node")
      }
      passes = obstacle == nil ? passes + 1 : 0
      if passes == Self.requiredPasses, status.canLose == 0,
        status.nodes.contains(where: check.costsQuorum)
      {
        Terminal.printError("warning: the cluster has no quorum while another voter is stopped")
      }
      try await Task.sleep(for: .milliseconds(200))
    }
  }
}
