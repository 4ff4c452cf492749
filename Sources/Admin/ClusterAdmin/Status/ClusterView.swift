package import AdminSupport
package import ClientProtocol
package import KeyValueClient
internal import NIOCore
internal import RaftTypes

/// The cluster as put together from the answers of several endpoints.
package struct ClusterView {
  /// What one endpoint said.
  struct Answer: Equatable, Sendable {
    let endpoint: Endpoint
    let status: ClusterStatus
    let document: [UInt8]
    /// Which node it was.
    var node: NodeID?
  }

  package let status: ClusterStatus
  /// The document of the node that is believed, as it came.
  package let document: [UInt8]
  /// What was asked, in order, and which node answered there.
  let asked: [(endpoint: Endpoint, node: NodeID?)]
  /// One sentence for each endpoint that responded, but did not reveal its cluster.
  package private(set) var warnings: [String] = []

  /// The answer of the newest term that knows a leader is believed; nodes that it could not reach,
  /// but we could, stand in for themselves. Nil when nobody answered.
  ///
  /// - Parameter answers: in the order of the endpoints, which decides between equals. An answer
  ///   that names the VIP is preferred to a witness's.
  init?(_ answers: [Answer]) {
    guard let best = answers.indices.max(by: { Self.rank(answers, $0) < Self.rank(answers, $1) })
    else { return nil }
    var merged = answers[best].status
    for place in merged.nodes.indices where !merged.nodes[place].reachable {
      let node = merged.nodes[place]
      var own = answers.lazy.filter { $0.endpoint.description == node.clientAddress }
        .compactMap { $0.status.nodes.first { $0.id == node.id && $0.reachable } }.first
      // What it is to the cluster is the leader's to say.
      own?.standing = node.standing
      if let own { merged.nodes[place] = own }
    }
    status = merged
    document = answers[best].document
    asked = answers.map { ($0.endpoint, $0.node) }
  }

  private static func rank(_ answers: [Answer], _ place: Int) -> (Int, UInt64, Int, Int) {
    let status = answers[place].status
    return (status.leader == nil ? 0 : 1, status.term.number, status.vip == nil ? 0 : 1, -place)
  }
}

extension ClusterView {
  /// Asks every endpoint at once, each within `timeout`.
  package static func gather(
    _ endpoints: [Endpoint], timeout: Duration, dialer: Dialer
  ) async throws(CommandFailure) -> ClusterView {
    // Started first, so that a silent host costs one timeout, not two.
    let identities = endpoints.map { dialer.client($0, within: timeout).identifyCluster() }
    let results = await withTaskGroup(of: (Int, Result<Answer, ClientError>).self) { group in
      for (place, endpoint) in endpoints.enumerated() {
        group.addTask { (place, await ask(endpoint, timeout, dialer: dialer)) }
      }
      var found: [(Int, Result<Answer, ClientError>)] = []
      for await result in group { found.append(result) }
      return found.sorted { $0.0 < $1.0 }.map(\.1)
    }
    let answers = results.compactMap { try? $0.get() }
    let warnings = try await checkIdentities(endpoints, results, identities)
    guard var view = ClusterView(answers) else {
      for case .failure(let error) in results where error.isSuperseded {
        throw CommandFailure(error.message, status: .unavailable, cause: error.cause)
      }
      for (endpoint, result) in zip(endpoints, results) {
        guard case .failure(let error) = result, [.timeout, .noQuorum].contains(error.code),
          let reason = await dialer.client(endpoint, within: timeout).reasonForNoLeader()
        else { continue }
        guard !reason.contains(NodeStatus.rejectedRemark) else {
          throw CommandFailure("no quorum at \(endpoint): \(reason)", status: .unavailable)
        }
        throw CommandFailure(
          "no quorum: the node at \(endpoint) is running, but cannot reach a majority of the "
            + "voters. Start them, or see kvctl recover if their disks are lost",
          status: .unavailable)
      }
      // A node that refuses, or that is not trusted, is there all the same.
      for case .failure(let error) in results where !error.isSilence {
        throw CommandFailure(
          error.message, status: CommandFailure.Status(error), cause: error.cause)
      }
      let asked = endpoints.map(\.description).joined(separator: ", ")
      let advice =
        if InstalledNode.find() != nil {
          "see systemctl status \(ServiceManager.unit),"
        } else if InstalledNode.isPackaged {
          "run kvctl setup or kvctl login URL,"
        } else {
          "start the cluster (kvctl cluster up)"
        }
      throw CommandFailure(
        "no node responds at \(asked): \(advice) or pass --endpoints", status: .unavailable)
    }
    if let answer = await view.answerBesideWitness(timeout, dialer: dialer) {
      view = ClusterView(answers + [answer]) ?? view
    }
    view.warnings = warnings
    return view
  }

  /// Throws if the endpoints belong to several clusters. Those that rejected the request count too:
  /// after a split, credentials may be valid on one side only, or their check may time out.
  /// - Returns: the warnings.
  private static func checkIdentities(
    _ endpoints: [Endpoint], _ results: [Result<Answer, ClientError>],
    _ identities: [EventLoopFuture<ClusterID?>]
  ) async throws(CommandFailure) -> [String] {
    var found: [(endpoint: Endpoint, cluster: ClusterID)] = []
    var warnings: [String] = []
    for (endpoint, (result, identity)) in zip(endpoints, zip(results, identities)) {
      switch result {
      case .success(let answer): found.append((endpoint, answer.status.cluster))
      case .failure(let error):
        if let cluster = try? await identity.get() {
          found.append((endpoint, cluster))
        } else if !error.isSilence, error.code != .starting {
          // A starting node may have an empty disk, and then belongs to no cluster.
          warnings.append("cannot tell which cluster \(endpoint) belongs to: \(error.message)")
        }
      }
    }
    try checkIsOneCluster(found)
    return warnings
  }

  /// A witness has no VIP settings. If only witnesses have responded, this queries another member.
  private func answerBesideWitness(_ timeout: Duration, dialer: Dialer) async -> Answer? {
    let others = status.nodes.filter { $0.reachable && $0.details?.isWitness == false }
    let hasWitness = status.nodes.contains { $0.details?.isWitness == true }
    guard status.vip == nil, hasWitness,
      !others.contains(where: { node in asked.contains { $0.node == node.id } }),
      let node = others.first(where: { $0.id == status.leader }) ?? others.first,
      let endpoint = await endpoint(of: node.id, within: timeout, dialer: dialer)
    else { return nil }
    return try? await Self.ask(endpoint, timeout, dialer: dialer).get()
  }

  private static func ask(
    _ endpoint: Endpoint, _ timeout: Duration, dialer: Dialer
  ) async -> Result<Answer, ClientError> {
    let client = dialer.client(endpoint, within: timeout)
    do throws(ClientError) {
      let (status, document) = try await client.statusDocument()
      let node = try? await client.node().id
      return .success(Answer(endpoint: endpoint, status: status, document: document, node: node))
    } catch {
      return .failure(error)
    }
  }
}

extension ClientError {
  /// Whether nothing responded. A TLS failure is a response.
  var isSilence: Bool {
    [.connectionLost, .timeout].contains(code)
      && ![.tlsRejected, .tlsProtocol, .credentialsUnverified].contains(cause)
  }
}
