import ClusterBootstrap
import Glibc
import NetworkTypes
import NodeConfig
import RaftTypes

/// The `cluster` settings for automatic bootstrap. All replicas start with the same command line,
/// and each uses host names to determine its node ID and find its peers.
struct ReplicaDiscoverySettings: Sendable {
  let id: NodeID
  /// The name under which the others reach this replica.
  let host: String
  let secret: ClusterSecretDirectory
  /// The backup from which a new cluster is restored, or nil to start empty.
  let backup: String?
  private let founderHosts: [String]
  private let ports: (client: UInt16, peer: UInt16)

  /// The number of replicas, in addition to the initial members, that are polled for an existing
  /// cluster before a new one is created.
  private static let furtherReplicas = 4

  /// Parses the `cluster` settings. Returns nil if `cluster.founders` is not set.
  init?(_ values: ConfigurationValues) throws(ConfigurationError) {
    guard let hosts = values.list(.clusterFounders) else {
      let dependent: [ConfigurationKey] = [.clusterSecret, .clusterRestore]
      guard dependent.allSatisfy({ values[$0] == nil }) else { throw .missing(.clusterFounders) }
      return nil
    }
    guard Set(hosts).count == hosts.count, (1...9).contains(hosts.count),
      hosts.allSatisfy(Self.isHost)
    else {
      throw .invalidValue(
        .clusterFounders, hosts.joined(separator: ","), "1 to 9 distinct host names, without ports")
    }
    for key in [ConfigurationKey.tlsClients, .tlsMembers] where values[key] ?? "on" != "on" {
      throw .conflict(
        .clusterFounders, key, "replicas need TLS to authenticate with cluster.secret")
    }
    founderHosts = hosts
    ports = (
      UInt16(try values.endpoint(.listenClient).port), UInt16(try values.endpoint(.listenPeer).port)
    )
    secret = ClusterSecretDirectory(try values.required(.clusterSecret))
    backup = values[.clusterRestore].flatMap { $0.isEmpty ? nil : $0 }
    (id, host) = try Self.locate(
      values[.nodeName] ?? ProcessMetadata.hostName, id: values[.nodeID], among: hosts)
  }

  static func isHost(_ text: String) -> Bool {
    IPAddress(text) != nil
      || (1...253).contains(text.utf8.count)
        && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) }
  }

  private static func locate(
    _ name: String, id: String?, among founders: [String]
  ) throws(ConfigurationError) -> (NodeID, String) {
    let (own, first) = (OrdinalHostName(name), OrdinalHostName(founders[0]))
    let matches = founders.indices.filter { label(founders[$0]) == label(name) }
    var found: (number: UInt64, host: String)?
    if let index = founders.firstIndex(of: name) ?? (matches.count == 1 ? matches[0] : nil) {
      found = (UInt64(index + 1), founders[index])
    } else if let id, let number = UInt64(id), number > founders.count, isHost(name) {
      found = (number, name)
    } else if let own, let first, own.stem == first.stem,
      own.number >= first.number + founders.count
    {
      found = (UInt64(own.number - first.number + 1), first.host(own.number))
    }
    guard let found else {
      throw .invalidValue(
        .nodeName, name,
        """
        a name listed in cluster.founders or one that continues their numbering; otherwise set \
        node.id higher than the IDs of the initial members
        """
      )
    }
    guard id == nil || id == "\(found.number)" else {
      throw .conflict(.nodeID, .clusterFounders, "\(name) is node \(found.number)")
    }
    return (NodeID(found.number), found.host)
  }

  private static func label(_ host: String) -> Substring {
    IPAddress(host) == nil ? host.prefix { $0 != "." } : host[...]
  }

  var own: MemberEndpoints { endpoints(id, host) }
  var isFounder: Bool { id.number <= founderHosts.count }

  var founders: [MemberEndpoints] {
    founderHosts.enumerated().map { endpoints(NodeID(UInt64($0.offset + 1)), $0.element) }
  }

  /// The next few replicas by number after the initial members, which exist only if the cluster was
  /// scaled up. They are polled during bootstrap, because they may still have data after all
  /// initial members have lost their volumes.
  var successors: [MemberEndpoints] {
    guard let first = OrdinalHostName(founderHosts[0]) else { return [] }
    return (founderHosts.count..<founderHosts.count + Self.furtherReplicas).map {
      endpoints(NodeID(UInt64($0 + 1)), first.host(first.number + $0))
    }
  }

  private func endpoints(_ id: NodeID, _ host: String) -> MemberEndpoints {
    MemberEndpoints(
      id: id, peerAddress: "\(HostPort(host: host, port: ports.peer))",
      clientAddress: "\(HostPort(host: host, port: ports.client))")
  }
}

/// A host name whose first label ends in a replica number, such as `quoin-2.peers.example`.
private struct OrdinalHostName {
  let stem: Substring
  let number: Int
  private let domain: Substring

  init?(_ host: String) {
    let label = host.prefix { $0 != "." }
    let digits = label.reversed().prefix(while: \.isNumber).count
    guard IPAddress(host) == nil, digits < 6, let number = Int(label.suffix(digits)) else {
      return nil
    }
    (stem, self.number, domain) = (label.dropLast(digits), number, host.dropFirst(label.count))
  }

  func host(_ number: Int) -> String { "\(stem)\(number)\(domain)" }
}
