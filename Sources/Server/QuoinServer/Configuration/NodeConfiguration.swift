import Certificates
import ClusterBootstrap
import Credentials
import Determinism
import EtcdAPI
package import HTTPAPI
import Logging
import NIOCore
import NetworkTypes
package import NodeConfig
import RaftCore
import RaftTypes
import Replica

/// A node's validated configuration. Every value is checked here, before anything is opened.
package struct NodeConfiguration: Sendable {
  let id: NodeID
  /// The data directory.
  let data: String
  let client: ListenAddress
  let peer: ListenAddress
  /// The host at which others reach this node, if it is not the one that it listens on.
  private let name: String?
  let users: ListenUsers
  /// The settings for automatic bootstrap, or nil if an operator creates the cluster and adds this
  /// node manually.
  let replicas: ReplicaDiscoverySettings?
  /// The host names that clients may use in requests.
  let names: AllowedHosts
  /// The user to switch to when started as root, if any.
  let user: String?
  let security: SecuritySettings
  var virtualAddress: VIPConfiguration
  var services: ServiceAddressSettings
  let leadership: LeadershipPreference
  let consensus: Settings
  let movesFromSlowNodes: Bool
  let history: HistoryRetentionLimit
  /// The configured `memory.limit`, or nil to use a default based on the host's memory.
  let memory: MemoryLimit?
  let ioThreads: Int
  let etcd: EtcdSettings
  let tokenLifetimes: TokenLifetimes
  var backups: BackupSettings?
  var role = RestoredCopyMonitor.Role.original
  /// Why the node founds no cluster without a permit. Nil unless `kvctl setup` has installed it.
  let foundingObstacle: String?
  let logLevel: Logger.Level
  /// The log output format. Only kvnode uses it; a program that embeds a node installs its own log
  /// handler.
  package let logFormat: LogFormat
  /// The path of the audit log, or nil if auditing is off.
  let auditFile: String?
  /// Only kvnode applies it; a program that embeds a node decides about its own core dumps.
  package let allowsCoreDumps: Bool
  /// The settings that a new node copies from this one when it joins the cluster.
  let sharedSettings: [(key: String, value: String)]
  /// See `ConfigurationValues.warnings`.
  package let warnings: [String]
  /// A callback through which the program that runs the node adds process-wide metrics, such as
  /// heap statistics.
  package var processMetrics: (@Sendable (inout MetricsPage) -> Void)?
  /// Returns the allocator's free pages to the kernel. It can take long.
  package var purgeHeap: @Sendable () -> Void = {}
  /// Locks the program's code in memory, or unlocks it.
  package var setCodeLocked: @Sendable (Bool) -> Void = { _ in }
  /// The version string reported in status and metrics. kvnode appends its Git commit ID.
  package var version = ProcessMetadata.version

  /// Reads kvnode's flags, environment and file.
  ///
  /// - Parameter arguments: the command line, starting with the name of the binary.
  package static func load(
    _ arguments: [String], environment: [String: String]
  ) throws(ConfigurationError) -> NodeConfiguration {
    try NodeConfiguration(ConfigurationValues(NodeCommandLine(arguments), environment: environment))
  }

  init(_ values: ConfigurationValues) throws(ConfigurationError) {
    if let doubt = values[.memoryLimit].flatMap(SizeText.doubt) {
      throw .ambiguous(.memoryLimit, doubt)
    }
    warnings = values.warnings
    replicas = try ReplicaDiscoverySettings(values)
    let number = if let replicas { "\(replicas.id.number)" } else { try values.required(.nodeID) }
    guard let id = UInt64(number), id > 0 else {
      throw .invalidValue(.nodeID, number, "a positive integer that is unique in the cluster")
    }
    self.id = NodeID(id)
    data = try DataDirectory.path(
      of: self.id, configured: values[.nodeData], in: values.fileLocatingData)
    do {
      foundingObstacle = try values.fileLocatingData.flatMap(MembershipRecord.read)?.explanation
    } catch {
      foundingObstacle = "\(error)"
    }
    client = try values.endpoint(.listenClient)
    peer = try values.endpoint(.listenPeer)
    guard let users = ListenUsers(rawValue: values[.listenUsers] ?? "all") else {
      throw .invalidValue(.listenUsers, values[.listenUsers] ?? "", "owner or all")
    }
    self.users = users
    allowsCoreDumps = try values.isOn(.debugCoreDumps) ?? false
    name = if let replicas { replicas.host } else { try Self.name(values) }
    let ownNames = name.map { [$0] } ?? []
    names = try Self.names(values, including: [client.host] + ownNames)
    user = values[.nodeUser]
    consensus = try Self.profile(values).with(leaseReads: values.isOn(.readsLease) ?? false)
    movesFromSlowNodes = try values.isOn(.healthMoves) ?? true
    virtualAddress = try VIPConfiguration(values, beside: client)
    services = try ServiceAddressSettings(values)
    leadership = try LeadershipPreference(values)
    security = try SecuritySettings(
      values, node: self.id.number, data: data,
      hosts: Self.hosts(client, peer, virtualAddress, ownNames + (values.list(.httpNames) ?? [])))
    history = try Self.history(values)
    memory = try values[.memoryLimit].map { text throws(ConfigurationError) in
      guard let limit = MemoryLimit(text) else {
        throw .invalidValue(.memoryLimit, text, MemoryLimit.expected)
      }
      return limit
    }
    ioThreads = try IOThreadCount.read(values)
    (etcd, tokenLifetimes) = try (EtcdSettings(values), TokenLifetimes(values))
    backups = try BackupSettings.read(values)
    let level = values[.logLevel] ?? "info"
    guard let known = Logger.Level(rawValue: level) else {
      throw .invalidValue(
        .logLevel, level, "one of \(Logger.Level.allCases.map(\.rawValue).joined(separator: ", "))")
    }
    logLevel = known
    let format = values[.logFormat] ?? "text"
    guard let logFormat = LogFormat(rawValue: format) else {
      throw .invalidValue(.logFormat, format, "text or json")
    }
    self.logFormat = logFormat
    let defaults: [ConfigurationKey: String] = [.historyKeep: "all", .profile: "lan"]
    sharedSettings = ConfigurationKey.inherited.compactMap { key in
      (values[key] ?? defaults[key]).map { (key.rawValue, $0) }
    }
    auditFile = values[.auditFile]
    if let auditFile, !auditFile.hasPrefix("/") {
      throw .invalidValue(
        .auditFile, auditFile, "an absolute path, such as /var/log/quoin/audit.log")
    }
  }

  /// This node's client and peer addresses according to its configuration.
  var advertised: MemberEndpoints {
    MemberEndpoints(
      id: id, peerAddress: "\(peer.hostPort.at(name))", clientAddress: "\(client.hostPort.at(name))"
    )
  }

  /// Runs the startup checks that precede opening the log, without side effects.
  package func check() throws {
    if let secret = replicas?.secret {
      _ = try StartError.withContext("cluster.secret") {
        try (secret.loadCA(), secret.rootPassword())
      }
      // Skip the remaining checks if there is no CA yet. With automatic bootstrap, the certificates
      // are created at the node's first start.
      guard security.options.directory.hasCA else { return }
    }
    try StartError.withContext("TLS") { try security.check() }
  }

  private static func name(_ values: ConfigurationValues) throws(ConfigurationError) -> String? {
    guard let name = values[.nodeName] else { return nil }
    guard ReplicaDiscoverySettings.isHost(name) else {
      throw .invalidValue(.nodeName, name, "a host name or an IP address, without a port")
    }
    return name
  }

  private static func history(_ values: ConfigurationValues) throws(ConfigurationError)
    -> HistoryRetentionLimit
  {
    guard let items = values.list(.historyKeep) else { return HistoryRetentionLimit() }
    guard let limit = HistoryRetentionLimit(items: items) else {
      throw .invalidValue(
        .historyKeep, items.joined(separator: ", "), HistoryRetentionLimit.expected)
    }
    return limit
  }

  /// The host names and addresses that this node's certificate must cover.
  private static func hosts(
    _ client: ListenAddress, _ peer: ListenAddress, _ address: VIPConfiguration, _ names: [String]
  ) -> [String] {
    let own = ["localhost", "127.0.0.1", "::1", client.host, peer.host] + names + address.hosts
    return own.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
  }

  private static func names(
    _ values: ConfigurationValues, including own: [String]
  ) throws(ConfigurationError) -> AllowedHosts {
    let names = values.list(.httpNames)
    for name in names ?? [] where name.isEmpty || name.contains(where: { ":/ ".contains($0) }) {
      throw .invalidValue(.httpNames, name, "host names without a port, such as kv.example.com")
    }
    // The machine's own name often resolves to a loopback address.
    let machine = ProcessMetadata.hostName
    return AllowedHosts((names ?? []) + own + [machine], enforceOnAllListeners: names != nil)
  }

  private static func profile(_ values: ConfigurationValues) throws(ConfigurationError) -> Settings
  {
    let name = values[.profile] ?? "lan"
    switch name {
    case "lan": return .lan
    case "lan-fast": return .lanFast
    case "wan": return .wan
    case _: throw .invalidValue(.profile, name, "lan, lan-fast or wan")
    }
  }
}

/// The values of `log.format`.
package enum LogFormat: String, Sendable {
  case text
  /// One JSON object per log line.
  case json
}
