internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterHealth
internal import KeyValueClient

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

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let deadline = ContinuousClock.now + connection.timeout.duration
    var readiness = MaintenanceReadiness()
    while !readiness.isSettled {
      let (check, obstacle) = try await readiness.poll(client)
      if let obstacle, ContinuousClock.now >= deadline {
        throw CommandFailure("\(obstacle): see kvctl status before you stop another node")
      }
      if readiness.isSettled, check.status.canLose == 0,
        check.status.nodes.contains(where: check.costsQuorum)
      {
        Terminal.printError("warning: the cluster has no quorum while another voter is stopped")
      }
      try await Task.sleep(for: .milliseconds(200))
    }
  }
}
