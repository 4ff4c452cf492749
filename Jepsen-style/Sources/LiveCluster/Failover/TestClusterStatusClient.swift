internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Queries the status of the test cluster's nodes from the client's network namespace.
final class TestClusterStatusClient: Sendable {
  /// The leader and term that all nodes must report before and after each injected fault.
  struct LeaderAndTerm: Equatable, Sendable {
    let leader: Int
    let term: UInt64
  }

  private let lab: NamespaceTestCluster
  private let clients: [Int: KeyValueClient]

  init(_ lab: NamespaceTestCluster) {
    self.lab = lab
    var clients: [Int: KeyValueClient] = [:]
    for host in lab.plan.hosts {
      clients[host] = KeyValueClient(
        ClientConfiguration(endpoints: [TestNetworkTopology.node(host)], deadline: .seconds(1)))
    }
    self.clients = clients
  }

  func close() { for client in clients.values { client.close() } }

  /// Returns the cluster status reported by `host`, or nil if the request fails.
  func status(_ host: Int) async -> ClusterStatus? { try? await clients[host]?.status() }

  /// The number of client connections that `host` serves, or nil if the request fails.
  func openConnections(_ host: Int) async -> Int? {
    let page = await RawHTTPRequest.get("/metrics", of: TestNetworkTopology.node(host), nil)
    let line = page?.body.split(separator: "\n").first { $0.hasPrefix("quoin_http_connections ") }
    return line?.split(separator: " ").last.flatMap { Int($0) }
  }

  /// Queries `hosts` for the leader that holds the VIP. If they disagree, returns the answer with
  /// the highest term.
  func holder(querying hosts: [Int]) async -> LeaderAndTerm? {
    var best: LeaderAndTerm?
    for host in hosts {
      guard let status = await status(host), let leader = status.leader,
        !lab.plan.hasVIP || status.vip?.holder == leader
      else { continue }
      let found = LeaderAndTerm(leader: Int(leader.number), term: status.term.number)
      if found.term > best?.term ?? 0 { best = found }
    }
    return best
  }

  /// Returns nil unless the nodes have converged: all are reachable, report the same term and
  /// leader, and have applied the highest commit index seen at the start of the call. Concurrent
  /// writes are allowed.
  func agreement() async -> LeaderAndTerm? {
    var target: UInt64 = 0
    for host in lab.plan.hosts {
      guard let node = await localStatus(host)?.node else { return nil }
      target = max(target, node.commitIndex.number)
    }
    var found: LeaderAndTerm?
    for host in lab.plan.hosts {
      guard let (status, node) = await localStatus(host), node.appliedIndex.number >= target,
        let leader = status.leader, !lab.plan.hasVIP || status.vip?.holder == leader
      else { return nil }
      let reported = LeaderAndTerm(leader: Int(leader.number), term: node.term.number)
      guard found == nil || found == reported else { return nil }
      found = reported
    }
    return found
  }

  /// Waits until all nodes are caught up and report the same leader and term. Returns nil after 20
  /// s.
  func waitForConvergence() async -> LeaderAndTerm? {
    let deadline = ContinuousClock.now + .seconds(20)
    while ContinuousClock.now < deadline {
      if let found = await agreement() { return found }
      try? await Task.sleep(for: .milliseconds(20))
    }
    return nil
  }

  func transfer(from host: Int) async throws(ClientError) {
    _ = try await clients[host]?.transferLeadership(to: nil)
  }

  private func localStatus(_ host: Int) async -> (status: ClusterStatus, node: NodeStatus)? {
    guard let status = await status(host),
      let node = status.nodes.first(where: { $0.id == NodeID(UInt64(host)) && $0.reachable })
    else { return nil }
    return (status, node)
  }
}
