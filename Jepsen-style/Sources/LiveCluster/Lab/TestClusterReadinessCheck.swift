internal import ClientProtocol
internal import Glibc
internal import KeyValueClient
internal import RaftTypes

/// Checks from the client host that the lab's cluster serves requests.
package struct TestClusterReadinessCheck: Sendable {
  private let lab: NamespaceTestCluster

  package init(_ lab: NamespaceTestCluster) { self.lab = lab }

  /// Waits until a linearizable read succeeds at the cluster's endpoint.
  package func waitUntilReady() async throws {
    let arguments =
      TestNetworkNamespaces.enter(TestNetworkTopology.client)
      + [lab.kvctl, "--endpoints", "\(lab.plan.endpoint)", "--timeout", "1s", "ls", "--count"]
    var problem = ""
    for _ in 0..<60 {
      do {
        _ = try ExternalCommand.run(arguments)
        return
      } catch { problem = "\(error)" }
      if let dead = lab.plan.hosts.first(where: { !lab.node($0).isRunning }) {
        throw HarnessError(
          "kvnode of h\(dead) ended: \(TextFile.read(lab.node(dead).log).suffix(500))")
      }
      try await Task.sleep(for: .milliseconds(100))
    }
    throw HarnessError("the lab did not serve: \(problem)")
  }
}
