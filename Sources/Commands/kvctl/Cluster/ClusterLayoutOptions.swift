internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterBootstrap
internal import KeyValueClient
internal import NetworkTypes
internal import NodeConfig

/// The node count and addresses of a new local cluster.
struct ClusterLayoutOptions: ParsableArguments {
  @Option(help: "Number of nodes. Default: 3.")
  var nodes: Int?
  @Option(
    help: ArgumentHelp(
      "Client port of node 1; other nodes use the next ports. Default: 7381.", valueName: "port"))
  var clientBase: UInt16?
  @Option(
    help: ArgumentHelp(
      "Peer port of node 1; other nodes use the next ports. Default: 7391.", valueName: "port"))
  var peerBase: UInt16?
  @Option(help: "IP address of all nodes. Default: 127.0.0.1.")
  var host: String?
  @Option(
    help: ArgumentHelp(
      """
      Loopback address and port that the leader serves as a virtual IP (VIP), or none. \
      Default: 127.0.0.100:7379.
      """,
      valueName: "host:port"))
  var vip: String?

  func validate() throws {
    let count = nodes ?? 3
    guard (1...ClusterBootstrap.Limits.localNodes).contains(count) else {
      throw ValidationError("--nodes must be between 1 and \(ClusterBootstrap.Limits.localNodes).")
    }
    let clientBase = clientBase ?? Self.clientBase
    let peerBase = peerBase ?? Self.peerBase
    let maxBase = UInt16.max - UInt16(count)
    guard clientBase > 0, peerBase > 0, clientBase <= maxBase, peerBase <= maxBase else {
      throw ValidationError(
        "--client-base and --peer-base must leave one valid port for each node.")
    }
    let distance = max(clientBase, peerBase) - min(clientBase, peerBase)
    guard distance >= count else {
      throw ValidationError(
        "--client-base and --peer-base overlap; they must differ by at least \(count).")
    }
    guard vip.map({ $0 == "none" || Endpoint($0) != nil }) ?? true else {
      throw ValidationError("--vip must be host:port, or none.")
    }
  }

  /// Whether no layout option was given.
  var isDefault: Bool {
    nodes == nil && clientBase == nil && peerBase == nil && host == nil && vip == nil
  }

  private static let clientBase: UInt16 = 7381
  private static let peerBase: UInt16 = 7391

  /// The node configurations of a new cluster.
  func files(users: ListenUsers?) -> [BasicNodeConfiguration] {
    let host = host ?? "127.0.0.1"
    let vip = vip ?? "127.0.0.100:7379"
    return (1...UInt16(nodes ?? 3)).map { number in
      BasicNodeConfiguration(
        id: UInt64(number),
        client: HostPort(host: host, port: (clientBase ?? Self.clientBase) + number - 1),
        peer: HostPort(host: host, port: (peerBase ?? Self.peerBase) + number - 1),
        virtualAddress: vip == "none" ? nil : Endpoint(vip)?.hostPort, users: users)
    }
  }

  /// Throws if the options differ from an existing cluster's layout, which is fixed at creation.
  func checkCompatible(with cluster: LocalCluster) throws(CommandFailure) {
    guard let first = cluster.nodes.first?.file else { return }
    let before = UInt16(clamping: first.id) - 1
    let mismatches: [(option: String, is: Bool)] = [
      ("--nodes", nodes.map { $0 != cluster.nodes.count } ?? false),
      ("--client-base", clientBase.map { $0 &+ before != first.client.port } ?? false),
      ("--peer-base", peerBase.map { $0 &+ before != first.peer.port } ?? false),
      ("--host", host.map { $0 != first.client.host } ?? false),
      ("--vip", vip.map { Endpoint($0)?.hostPort != first.virtualAddress } ?? false),
    ]
    guard let option = mismatches.first(where: \.is)?.option else { return }
    throw CommandFailure(
      "\(cluster.directory) already contains a \(cluster.nodes.count)-node cluster at "
        + "\(first.client); omit \(option), or recreate the cluster with --fresh, which deletes "
        + "its data",
      status: .usage)
  }
}
