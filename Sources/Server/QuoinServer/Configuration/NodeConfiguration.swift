import Certificates
import ClusterBootstrap
import EtcdAPI
package import HTTPAPI
import Logging
import NIOCore
package import NodeConfig
import RaftCore
import RaftTypes
import Replica

/// A node's validated configuration. Every value is checked here, before anything is opened.
package struct NodeConfiguration: Sendable {
  let id: NodeID
  /// The data directory.
  let data: String
  let client: Endpoint
  let peer: Endpoint
  /// Nil: an operator creates the cluster and adds this node.
  let replicas: ReplicaSet?
  /// Under which names clients may ask.
  let names: HostNames
  /// The user to become, when started as root; nil: it stays who it is.
  let user: String?
  let security: SecuritySettings
  let virtualAddress: VirtualAddress
  let services: ServiceSettings
  let leadership: LeadershipPreference
  let consensus: Settings
  let history: HistoryLimit
  /// Nil: what suits the machine.
  let memory: MemoryLimit?
  let etcd: EtcdSettings
  let backups: BackupSettings?
  let logLevel: Logger.Level
  /// For kvnode; a program that embeds a node has its own log handler.
  package let logFormat: LogFormat
  /// Where it is noted who changed what; nil: nowhere.
  let auditFile: String?
  /// What a joining node inherits.
  let sharedSettings: [(key: String, value: String)]
  /// Adds metrics that only the owner of the process can provide, such as those of its heap.
  package var processMetrics: (@Sendable (inout MetricsPage) -> Void)?
  /// The version in status and metrics. kvnode adds its commit ID.
  package var version = ProcessFacts.version

  /// Reads kvnode's flags, environment and file.
  ///
  /// - Parameter arguments: the command line, starting with the name of the binary.
  package static func load(
    _ arguments: [String], environment: [String: String]
  ) throws(ConfigurationFault) -> NodeConfiguration {
    try NodeConfiguration(ConfigurationValues(Flags(arguments), environment: environment))
  }

  init(_ values: ConfigurationValues) throws(ConfigurationFault) {
    replicas = try ReplicaSet(values)
    let number = if let replicas { "\(replicas.id.number)" } else { try values.required(.nodeID) }
    guard let id = UInt64(number), id > 0 else {
      throw .unusable(.nodeID, number, "a positive integer that is unique in the cluster")
    }
    self.id = NodeID(id)
    data = try DataDirectory.path(
      of: self.id, named: values[.nodeData], in: values.fileLocatingData)
    client = try values.endpoint(.listenClient)
    peer = try values.endpoint(.listenPeer)
    let ownNames = replicas.map { [$0.host] } ?? []
    names = try Self.names(values, beside: [client.host] + ownNames)
    user = values[.nodeUser]
    consensus = try Self.profile(values).with(leaseReads: Self.leaseReads(values))
    virtualAddress = try VirtualAddress(values, beside: client)
    services = try ServiceSettings(values)
    leadership = try LeadershipPreference(values)
    security = try SecuritySettings(
      values, node: self.id.number, data: data,
      hosts: Self.hosts(client, peer, virtualAddress, ownNames + (values.list(.httpNames) ?? [])))
    history = try Self.history(values)
    memory = try values[.memoryLimit].map { text throws(ConfigurationFault) in
      guard let limit = MemoryLimit(text) else {
        throw .unusable(.memoryLimit, text, MemoryLimit.expected)
      }
      return limit
    }
    etcd = try EtcdSettings(values)
    backups = try BackupSettings.read(values)
    let level = values[.logLevel] ?? "info"
    guard let known = Logger.Level(rawValue: level) else {
      throw .unusable(
        .logLevel, level, "one of \(Logger.Level.allCases.map(\.rawValue).joined(separator: ", "))")
    }
    logLevel = known
    let format = values[.logFormat] ?? "text"
    guard let logFormat = LogFormat(rawValue: format) else {
      throw .unusable(.logFormat, format, "text or json")
    }
    self.logFormat = logFormat
    let defaults: [ConfigurationKey: String] = [.historyKeep: "all", .profile: "lan"]
    sharedSettings = ConfigurationKey.inherited.compactMap { key in
      (values[key] ?? defaults[key]).map { (key.rawValue, $0) }
    }
    auditFile = values[.auditFile]
    if let auditFile, !auditFile.hasPrefix("/") {
      throw .unusable(.auditFile, auditFile, "an absolute path, such as /var/log/quoin/audit.log")
    }
  }

  /// Where others reach this node, as far as the configuration says.
  var advertised: MemberPlace {
    replicas?.own ?? MemberPlace(id: id, peerAddress: "\(peer)", clientAddress: "\(client)")
  }

  /// Checks what a start would check before it opens the log, and changes nothing.
  package func check() throws {
    if let secret = replicas?.secret {
      _ = try StartFault.naming("cluster.secret") {
        try (secret.authority(), secret.rootPassword())
      }
      // Its certificates come with the first start.
      guard security.wishes.folder.isMade else { return }
    }
    try StartFault.naming("TLS") { try security.check() }
  }

  private static func history(_ values: ConfigurationValues) throws(ConfigurationFault)
    -> HistoryLimit
  {
    guard let words = values.list(.historyKeep) else { return HistoryLimit() }
    guard let limit = HistoryLimit(words: words) else {
      throw .unusable(.historyKeep, words.joined(separator: ", "), HistoryLimit.expected)
    }
    return limit
  }

  /// Under what this node is reached: what its certificate must name.
  private static func hosts(
    _ client: Endpoint, _ peer: Endpoint, _ address: VirtualAddress, _ names: [String]
  ) -> [String] {
    let own = ["localhost", "127.0.0.1", "::1", client.host, peer.host] + names + address.hosts
    return own.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
  }

  private static func names(
    _ values: ConfigurationValues, beside own: [String]
  ) throws(ConfigurationFault) -> HostNames {
    let names = values.list(.httpNames)
    for name in names ?? [] where name.isEmpty || name.contains(where: { ":/ ".contains($0) }) {
      throw .unusable(.httpNames, name, "host names without a port, such as kv.example.com")
    }
    return HostNames((names ?? []) + own, holdOnNetworks: names != nil)
  }

  private static func leaseReads(_ values: ConfigurationValues) throws(ConfigurationFault) -> Bool {
    let word = values[.readsLease] ?? "off"
    switch word {
    case "on": return true
    case "off": return false
    case _: throw .unusable(.readsLease, word, "on or off")
    }
  }

  private static func profile(_ values: ConfigurationValues) throws(ConfigurationFault) -> Settings
  {
    let name = values[.profile] ?? "lan"
    switch name {
    case "lan": return .lan
    case "lan-fast": return .lanFast
    case "wan": return .wan
    case _: throw .unusable(.profile, name, "lan, lan-fast or wan")
    }
  }
}
