internal import AdminSupport
internal import Certificates
internal import ClientProtocol
package import ClusterBootstrap
internal import Glibc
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
    /// The node is running, and will create the cluster once these other founders are running too.
    case configured
  }

  /// The directory for the cluster's CA and root password. It is next to node.yaml, so that the
  /// node's user can read it and it survives the loss of the data disk.
  var secretDirectory: String {
    let path = (try? Paths.absolute(configuration.path)) ?? configuration.path
    return FilePath(path).removingLastComponent().appending("secret").string
  }

  /// Deletes a local node that still waits to create a cluster, if this setup restores a cluster or
  /// changes the node's ID. The other founders treat that as a lost disk.
  func replacesWaitingFounder() async throws(CommandFailure) -> Bool {
    guard existing == nil, configuration.original?[.clusterFounders] != nil,
      let old = configuration.original.flatMap(BasicNodeConfiguration.init), let data = old.data,
      old.id != options.founderID, try Paths.exists(MembershipRecord.permit(in: data))
    else { return false }
    guard hasFounders || options.isRestore else {
      throw CommandFailure(
        "this machine waits to found a cluster: repeat the command with --founders and --secret, "
          + "or stop the service, delete \(data) and \(configuration.path), and pass --reset; "
          + "nothing was changed")
    }
    transaction.report(.remove, data)
    guard !transaction.isDryRun else { return true }
    if SystemdController.isPresent {
      try await transaction.recordRunning(SystemdController.unit)
      try await SystemdController.stop()
    }
    guard try !Paths.exists(data + "/identity") else {
      throw CommandFailure("this machine has just joined a cluster; see kvctl status")
    }
    try NodeSetupUndoLog.emptyNode(data)
    rmdir(data)
    return true
  }

  /// Throws if a founder would get another node ID than it has, or would lose its address.
  private func check(_ founders: [String]) throws(CommandFailure) {
    let old =
      configuration.original?[.clusterFounders]?.split(separator: ",").map(String.init) ?? []
    for (index, host) in founders.enumerated() {
      if existing != nil, let former = old.firstIndex(of: host), former != index {
        throw CommandFailure(
          "\(host) is node \(former + 1), so it must keep its place in --founders; nothing was "
            + "changed", status: .usage)
      }
      guard options.vip?.split(separator: ",").contains(host[...]) == true else { continue }
      throw CommandFailure(
        "--vip \(host) is a founder's address; nothing was changed", status: .usage)
    }
  }

  package func found(as id: UInt64, among founders: [String], secret: ClusterSecretDirectory)
    async throws -> FoundingResult
  {
    var files = try secret.contents()
    try check(founders)
    let data = "\(directory)/n\(id)"
    // A dry run has not removed a waiting founder.
    if let other = try directoryWithData(except: data), existing != nil || !transaction.isDryRun {
      throw CommandFailure(
        "this machine would be node \(id), but \(other) contains data: list --founders in the "
          + "order of their node IDs, or move that data away; nothing was changed")
    }
    if let existing,
      try existing.certificateDirectory.ca()?.fingerprint != secret.loadCA().fingerprint
    {
      let problem = "\(secret.directory) does not have this cluster's CA (see kvctl ca export)"
      guard try Paths.exists(secretDirectory) else {
        throw CommandFailure("\(problem); nothing was changed", status: .usage)
      }
      monitor.warn("warning: \(problem), so \(secretDirectory) is left as it is")
      files = []
    }
    let settings: NodeConfigFileEditor.SettingValues = [
      (.nodeName, advertised.client.host), (.clusterFounders, founders.joined(separator: ",")),
      (.clusterSecret, secretDirectory),
    ]
    try await start(id, inherited: settings, secret: files)
    guard existing == nil, !transaction.isDryRun else { return .configured }
    // The node may have joined already, and used up its permit.
    let mayFound = try Paths.exists(MembershipRecord.permit(in: data))
    let obstacle = try mayFound || Paths.exists(data + "/identity") ? nil : record?.explanation
    guard SystemdController.isPresent else {
      if let obstacle { monitor.warn(obstacle) }
      return .configured
    }
    try dialer.encrypt(asStartingNodeIn: data)
    let others = founders.filter { $0 != advertised.client.host }.map {
      Endpoint(host: $0, port: client.port)
    }
    let cluster = KeyValueClient(
      ClientConfiguration(toward: others, deadline: .seconds(2), dialer: dialer))
    let absent = try await waitForCluster(cluster, as: id, among: founders, obstacle: obstacle)
    guard absent.isEmpty else { return .waiting(for: absent) }
    let node = NodeID(id)
    let goal = try Self.goal(
      of: node, currently: (try? await cluster.members())?[node]?.memberStatus, targetRole: .voter)
    var waiter = MembershipChangeWaiter(node: node, goal: goal, monitor: monitor)
    waiter.disk = try await waitForResponse().disk
    try await waiter.wait(cluster, until: .now + Limits.joinTimeout)
    return .member(await result(for: node, as: goal, in: cluster, try await cluster.status()))
  }

  /// Waits until the local node belongs to a cluster. Returns the founders that do not run yet, if
  /// no cluster exists.
  /// - Parameter obstacle: why the node can only rejoin a cluster, if so.
  private func waitForCluster(
    _ others: KeyValueClient, as id: UInt64, among founders: [String], obstacle: String?
  ) async throws(CommandFailure) -> [String] {
    let began = ContinuousClock.now
    defer { monitor.clear() }
    while try await waitForResponse().cluster == nil {
      monitor.update(share: nil, "waiting for the other founders")
      try transaction.checkIsNotInterrupted()
      if .now >= began + Limits.absentFounderTimeout {
        var (absent, areEmpty) = ([String](), true)
        for endpoint in others.configuration.endpoints {
          switch await others.probe(endpoint) {
          case .absent: absent.append(endpoint.host)
          case .node(let node):
            guard founders.firstIndex(of: endpoint.host).map({ UInt64($0 + 1) }) == node.id.number
            else {
              throw CommandFailure(
                "\(endpoint.host) is node \(node.id.number): give --founders in the same order on "
                  + "all machines, and repeat the command")
            }
            areEmpty = areEmpty && node.cluster == nil
          case .alive, .unknown: areEmpty = false
          }
        }
        if areEmpty, let obstacle { throw CommandFailure(obstacle, status: .unavailable) }
        if areEmpty, !absent.isEmpty { return absent }
        if let member = (try? await others.members())?[NodeID(id)],
          member.clientAddress != "\(advertised.client)"
        {
          throw CommandFailure(
            "node \(id) is at \(member.clientAddress): choose another ID, or first run kvctl "
              + "member remove \(id)")
        }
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
