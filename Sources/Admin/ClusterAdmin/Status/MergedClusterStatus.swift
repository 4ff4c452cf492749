package import AdminSupport
package import ClientProtocol
package import KeyValueClient
internal import NIOCore
internal import RaftTypes

/// The cluster's status, merged from the responses of several endpoints.
package struct MergedClusterStatus: Sendable {
  /// The status reported by one endpoint.
  struct EndpointStatus: Equatable, Sendable {
    let endpoint: Endpoint
    let status: ClusterStatus
    let document: [UInt8]
    /// The ID of the responding node.
    var node: NodeID?
  }

  package var status: ClusterStatus
  /// The raw JSON of the response chosen as authoritative.
  package let document: [UInt8]
  /// The endpoints that responded, in order, each with its node's ID.
  let queried: [(endpoint: Endpoint, node: NodeID?)]
  /// A warning for each endpoint that responded but whose cluster ID could not be determined.
  package private(set) var warnings: [String] = []

  /// Merges the responses, or returns nil if there are none. The response that reports a leader and
  /// has the highest term is authoritative. If it lists a node as unreachable, that node's own
  /// response is used for the node's details.
  ///
  /// - Parameter responses: the responses in endpoint order, which breaks ties. A response that
  ///   includes the VIP settings is preferred to one from a witness node, which cannot report them.
  init?(_ responses: [EndpointStatus]) {
    guard
      let best = responses.indices.max(by: { Self.rank(responses, $0) < Self.rank(responses, $1) })
    else { return nil }
    var merged = responses[best].status
    for index in merged.nodes.indices where !merged.nodes[index].reachable {
      let node = merged.nodes[index]
      var own = responses.lazy.filter { $0.endpoint.description == node.clientAddress }
        .compactMap { $0.status.nodes.first { $0.id == node.id && $0.reachable } }.first
      // Even when a node's own response is used, take its membership status (such as voter or
      // learner) from the authoritative response.
      own?.memberStatus = node.memberStatus
      guard let own else { continue }
      merged.nodes[index] = own
      merged.cutOff.append(own.id)
    }
    status = merged
    document = responses[best].document
    queried = responses.map { ($0.endpoint, $0.node) }
  }

  private static func rank(_ responses: [EndpointStatus], _ index: Int)
    -> (Int, UInt64, Int, Int, Int)
  {
    let status = responses[index].status
    // A follower may be cut off from nodes that the leader reaches.
    let isLeader = status.leader != nil && responses[index].node == status.leader
    return (
      status.leader == nil ? 0 : 1, status.term.number, status.vip == nil ? 0 : 1, isLeader ? 1 : 0,
      -index
    )
  }
}

extension MergedClusterStatus {
  /// Queries all endpoints concurrently, each within `timeout`.
  /// - Parameter retriesSlowNodes: whether to try once more, for longer, if none returns its status
  ///   although one is running. Logging in hashes a password, which is slow on a busy host.
  package static func gather(
    _ endpoints: [Endpoint], timeout: Duration, retriesSlowNodes: Bool = true, dialer: Dialer
  ) async throws(CommandFailure) -> MergedClusterStatus {
    // Request the cluster IDs concurrently with the statuses, so that an unresponsive host costs
    // one timeout instead of two.
    let identities = endpoints.map { dialer.client($0, within: timeout).identifyCluster() }
    let results = await withTaskGroup(of: (Int, Result<EndpointStatus, ClientError>).self) {
      group in
      for (index, endpoint) in endpoints.enumerated() {
        group.addTask { (index, await query(endpoint, timeout, dialer: dialer)) }
      }
      var found: [(Int, Result<EndpointStatus, ClientError>)] = []
      for await result in group { found.append(result) }
      return found.sorted { $0.0 < $1.0 }.map(\.1)
    }
    let responses = results.compactMap { try? $0.get() }
    let warnings = try await checkIdentities(endpoints, results, identities)
    guard var view = MergedClusterStatus(responses) else {
      for case .failure(let error) in results where error.isSuperseded {
        throw CommandFailure(error.message, status: .unavailable, cause: error.cause)
      }
      var leaderless: Endpoint?
      for (endpoint, result) in zip(endpoints, results) {
        guard case .failure(let error) = result, [.timeout, .noQuorum].contains(error.code),
          let reason = await dialer.client(endpoint, within: timeout).reasonForNoLeader()
        else { continue }
        if reason.contains(StatusPhrase.rejected) || reason.contains(StatusPhrase.corruptLog) {
          throw CommandFailure("no quorum at \(endpoint): \(reason)", status: .unavailable)
        }
        leaderless = leaderless ?? endpoint
      }
      if let endpoint = leaderless {
        throw CommandFailure(
          "no quorum: the node at \(endpoint) is running, but has no leader. A majority of the "
            + "voters must run and reach each other; see kvctl recover if their disks are lost",
          status: .unavailable)
      }
      // A node that rejects the request or is not trusted is still running, so report its error.
      for case .failure(let error) in results where !error.isNoResponse {
        throw CommandFailure(
          error.message, status: CommandFailure.Status(error), cause: error.cause)
      }
      for (endpoint, identity) in zip(endpoints, identities)
      where (try? await identity.get()) != nil {
        guard retriesSlowNodes else {
          throw CommandFailure(
            "the node at \(endpoint) is running, but did not return its status in time; check "
              + "its load", status: .unavailable)
        }
        return try await gather(
          endpoints, timeout: timeout * 3, retriesSlowNodes: false, dialer: dialer)
      }
      throw noResponse(from: endpoints)
    }
    // Those nodes may have a leader, so the others' lack of one proves no outage.
    for case (let endpoint, .failure(.olderRelease)) in zip(endpoints, results)
    where view.status.leader == nil {
      throw CommandFailure("\(endpoint): \(ClientError.olderRelease.message)")
    }
    if let response = await view.queryNonWitness(timeout, dialer: dialer) {
      view = MergedClusterStatus(responses + [response]) ?? view
    }
    view.status.cutOff += await view.findRunningNodes(besides: endpoints, timeout, dialer: dialer)
    view.warnings = warnings
    return view
  }

  private static func noResponse(from endpoints: [Endpoint]) -> CommandFailure {
    let queried = endpoints.map(\.description).joined(separator: ", ")
    let advice =
      if InstalledNode.find() != nil {
        "see systemctl status \(SystemdController.unit),"
      } else if InstalledNode.isPackaged {
        "run kvctl setup or kvctl login URL,"
      } else {
        "start the cluster (kvctl cluster up)"
      }
    var failure = CommandFailure(
      "no node responds at \(queried): \(advice) or pass --endpoints with the nodes' own addresses",
      status: .unavailable)
    failure.isSilence = true
    return failure
  }

  /// Throws if the endpoints belong to different clusters. Endpoints whose status request failed
  /// are checked too: if a cluster has split into two, authentication may fail or time out in one
  /// of them.
  /// - Returns: A warning for each responding endpoint whose cluster is unknown.
  private static func checkIdentities(
    _ endpoints: [Endpoint], _ results: [Result<EndpointStatus, ClientError>],
    _ identities: [EventLoopFuture<ClusterID?>]
  ) async throws(CommandFailure) -> [String] {
    var found: [(endpoint: Endpoint, cluster: ClusterID)] = []
    var warnings: [String] = []
    for (endpoint, (result, identity)) in zip(endpoints, zip(results, identities)) {
      switch result {
      case .success(let response): found.append((endpoint, response.status.cluster))
      case .failure(let error):
        if let cluster = try? await identity.get() {
          found.append((endpoint, cluster))
        } else if !error.isNoResponse, error.code != .starting {
          // Starting nodes are exempt from this warning, because a node with an empty disk belongs
          // to no cluster yet.
          warnings.append("cannot tell which cluster \(endpoint) belongs to: \(error.message)")
        }
      }
    }
    try checkIsOneCluster(found)
    return warnings
  }

  /// Queries a non-witness member if only witnesses have responded, because a witness cannot report
  /// the VIP settings.
  private func queryNonWitness(_ timeout: Duration, dialer: Dialer) async -> EndpointStatus? {
    let others = status.nodes.filter { $0.reachable && $0.details?.isWitness == false }
    let hasWitness = status.nodes.contains { $0.details?.isWitness == true }
    guard status.vip == nil, hasWitness,
      !others.contains(where: { node in queried.contains { $0.node == node.id } }),
      let node = others.first(where: { $0.id == status.leader }) ?? others.first,
      let endpoint = await endpoint(of: node.id, within: timeout, dialer: dialer)
    else { return nil }
    return try? await Self.query(endpoint, timeout, dialer: dialer).get()
  }

  private static func query(
    _ endpoint: Endpoint, _ timeout: Duration, dialer: Dialer
  ) async -> Result<EndpointStatus, ClientError> {
    let client = dialer.client(endpoint, within: timeout)
    do throws(ClientError) {
      let (status, document) = try await client.statusDocument()
      let node = try? await client.node().id
      return .success(
        EndpointStatus(endpoint: endpoint, status: status, document: document, node: node))
    } catch {
      return .failure(error)
    }
  }
}

extension ClientError {
  /// Whether the request failed without any response from the server. TLS errors count as a
  /// response.
  var isNoResponse: Bool {
    [.connectionLost, .timeout].contains(code)
      && ![.tlsRejected, .tlsProtocol, .credentialsUnverified].contains(cause)
  }
}
