internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterHealth
internal import JSONText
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

  @Flag(
    help: """
      Only wait until the voters can be replaced from the highest ID down without losing a quorum, \
      as in a Kubernetes rollout.
      """)
  var rollout = false
  @OptionGroup var secret: SecretOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    if rollout { try await waitForRollout() } else { try await waitUntilSettled() }
    try output.print { $0.member("ready", true) }
  }

  private func waitUntilSettled() async throws {
    let client = try connection.client(dialer: secret.dialer())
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

  /// Asks all endpoints, because one that is cut off sees no quorum although the others have one.
  private func waitForRollout() async throws {
    let dialer = try secret.dialer()
    let endpoints = try connection.resolved(dialer: dialer)
    let deadline = ContinuousClock.now + connection.timeout.duration
    var passes = 0
    // A single status may lack a node that responded late.
    while passes < 3 {
      do throws(CommandFailure) {
        let view = try await MergedClusterStatus.gather(
          endpoints, timeout: min(connection.timeout.duration, .seconds(3)), dialer: dialer)
        if let obstacle = StopCheck(view.status).rolloutObstacle {
          throw CommandFailure("\(obstacle): see kvctl status")
        }
        passes += 1
      } catch {
        guard .now < deadline else { throw error }
        passes = 0
      }
      try await Task.sleep(for: .milliseconds(200))
    }
  }
}
