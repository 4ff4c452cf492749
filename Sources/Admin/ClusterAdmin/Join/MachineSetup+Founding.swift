internal import AdminSupport
internal import Certificates
internal import ClientProtocol
package import ClusterBootstrap
internal import KeyValueClient
internal import NetworkTypes
internal import NodeConfig
internal import RaftTypes
internal import SystemPackage

// With `cluster.founders`, the node itself decides whether to found a cluster or to join one
// (decision 66). Setup only configures it, and reports the outcome.
extension MachineSetup {
  package enum FoundingResult {
    case member(JoinResult)
    /// The node runs, and founds the cluster once these founders do.
    case waiting(for: [String])
    /// Nothing was started, or the node already had its data.
    case configured
  }

  /// Where the node's user can read the secret, and where it outlives the data's disk.
  var secretDirectory: String {
    let path = (try? Paths.absolute(configuration.path)) ?? configuration.path
    return FilePath(path).removingLastComponent().appending("secret").string
  }

  package func found(as id: UInt64, among founders: [String], secret: ClusterSecretDirectory)
    async throws -> FoundingResult
  {
    let files = try secret.contents()
    let data = "\(directory)/n\(id)"
    if let other = try directoryWithData(except: data) {
      throw CommandFailure(
        "this machine would be node \(id), but \(other) contains data: list --founders in the "
          + "order of their node IDs, or move that data away; nothing was changed")
    }
    if let existing,
      try existing.certificateDirectory.ca()?.fingerprint != secret.loadCA().fingerprint
    {
      monitor.warn(
        "warning: \(secret.directory) does not have this cluster's CA, so a machine without data "
          + "cannot join with it; update it from kvctl ca export")
    }
    let settings: NodeConfigFileEditor.SettingValues = [
      (.nodeName, client.host), (.clusterFounders, founders.joined(separator: ",")),
      (.clusterSecret, secretDirectory),
    ]
    try await start(id, inherited: settings, secret: files)
    guard existing == nil, !transaction.isDryRun, SystemdController.isPresent else {
      return .configured
    }
    try dialer.encrypt(asStartingNodeIn: data)
    let others = founders.filter { $0 != client.host }.map { Endpoint(host: $0, port: client.port) }
    let cluster = KeyValueClient(
      ClientConfiguration(toward: others, deadline: .seconds(2), dialer: dialer))
    let absent = try await waitForCluster(cluster)
    guard absent.isEmpty else { return .waiting(for: absent) }
    let node = NodeID(id)
    let goal = try Self.goal(
      of: node, currently: (try? await cluster.members())?[node]?.standing, targetRole: .voter)
    var waiter = MembershipChangeWaiter(node: node, goal: goal, monitor: monitor)
    waiter.disk = try await waitForResponse().disk
    try await waiter.wait(cluster, until: .now + Limits.joinTimeout)
    return .member(await result(for: node, as: goal, in: cluster, try await cluster.status()))
  }

  /// Waits until the local node belongs to a cluster. Returns the founders that do not run yet, if
  /// no cluster exists.
  private func waitForCluster(_ others: KeyValueClient) async throws(CommandFailure) -> [String] {
    let began = ContinuousClock.now
    defer { monitor.clear() }
    while try await waitForResponse().cluster == nil {
      monitor.update(share: nil, "waiting for the other founders")
      try transaction.checkIsNotInterrupted()
      if .now >= began + Limits.absentFounder {
        var (absent, areEmpty) = ([String](), true)
        for endpoint in others.configuration.endpoints {
          switch await others.probe(endpoint) {
          case .absent: absent.append(endpoint.host)
          case .node(let node): areEmpty = areEmpty && node.cluster == nil
          case .alive, .unknown: areEmpty = false
          }
        }
        if areEmpty, !absent.isEmpty { return absent }
      }
      guard .now < began + Limits.founding else {
        let reason = await SystemdController.log().compactMap {
          $0.split(separator: "[QuoinServer] ").dropFirst().first
        }.last
        throw CommandFailure(
          "the node belongs to no cluster yet, and keeps trying: "
            + (reason ?? "see journalctl -u \(SystemdController.unit)"), status: .unavailable)
      }
      try? await Task.sleep(for: .milliseconds(200))
    }
    return []
  }
}
