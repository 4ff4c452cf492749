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
      NetworkNamespace(named: TestNetworkTopology.client).commandPrefix
      + [lab.kvctl, "--endpoints", "\(lab.plan.endpoint)", "--timeout", "1s", "ls", "--count"]
    var problem = ""
    do {
      _ = try await eventually("the lab serves", within: .seconds(60)) { () -> String? in
        do { return try ExternalCommand.run(arguments) } catch { problem = "\(error)" }
        guard let dead = lab.plan.hosts.first(where: { lab.node($0) == nil }) else { return nil }
        let log = TextFile.read(lab.hostDirectory(dead) + "/kvnode.log")
        throw HarnessError("kvnode of h\(dead) ended: \(log.suffix(500))")
      }
    } catch is WaitTimeoutError {
      throw HarnessError("the lab did not serve: \(problem)")
    }
  }
}
