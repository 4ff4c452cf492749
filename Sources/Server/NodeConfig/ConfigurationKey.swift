/// The keys of node.yaml. Each is also a flag (`--node-id`) and an environment variable
/// (`QUOIN_NODE_ID`).
package enum ConfigurationKey: String, CaseIterable, Sendable {
  case nodeID = "node.id"
  case nodeData = "node.data"
  case nodeName = "node.name"
  case nodeUser = "node.user"
  case nodeWitness = "node.witness"
  case nodePreferred = "node.preferred"
  case listenClient = "listen.client"
  case listenPeer = "listen.peer"
  case listenUsers = "listen.users"
  case clusterFounders = "cluster.founders"
  case clusterSecret = "cluster.secret"
  case clusterRestore = "cluster.restore"
  case httpNames = "http.names"
  case tlsClients = "tls.clients"
  case tlsMembers = "tls.members"
  case tlsCertificate = "tls.certificate"
  case tlsKey = "tls.key"
  case tlsUsers = "tls.users"
  case tlsAsk = "tls.ask"
  case authTokenLifetime = "auth.lifetime"
  case authTokenIdle = "auth.idle"
  case vipAddress = "vip.address"
  case vipMode = "vip.mode"
  case vipInterface = "vip.interface"
  case vipPort = "vip.port"
  case vipGuard = "vip.guard"
  case vipCommand = "vip.command"
  case addressesNetworks = "addresses.networks"
  case addressesPrograms = "addresses.programs"
  case profile = "profile"
  case readsLease = "reads.lease"
  case healthMoves = "health.moves"
  case historyKeep = "history.keep"
  case memoryLimit = "memory.limit"
  case ioThreads = "io.threads"
  case etcdRequest = "etcd.request"
  case etcdProgress = "etcd.progress"
  case backupTo = "backup.to"
  case backupEvery = "backup.every"
  case backupKeep = "backup.keep"
  case backupCommand = "backup.command"
  case logLevel = "log.level"
  case logFormat = "log.format"
  case auditFile = "audit.file"
  case debugCoreDumps = "debug.coredumps"

  /// The settings that a joining node copies from an existing member. Program paths, allow-lists
  /// and network interfaces are excluded, because they are specific to each host.
  package static let inherited: [ConfigurationKey] = [
    .vipMode, .vipAddress, .vipPort, .profile, .readsLease, .historyKeep, .etcdRequest,
    .etcdProgress, .backupTo, .backupEvery, .backupKeep, .healthMoves, .listenUsers,
    .authTokenLifetime, .authTokenIdle,
  ]

  package var section: String { String(rawValue.prefix { $0 != "." }) }

  static func isSection(_ name: String) -> Bool {
    allCases.contains { $0.section == name && $0.rawValue != name }
  }

  /// For an on/off key, maps `true` and `false`, as YAML 1.1 tools rewrite them, to `on` and `off`.
  package func canonical(_ value: String) -> String {
    let switches: [Self] = [
      .nodeWitness, .readsLease, .healthMoves, .tlsClients, .tlsMembers, .tlsAsk, .debugCoreDumps,
    ]
    guard switches.contains(self) else { return value }
    return ["true": "on", "false": "off"][value.lowercased()] ?? value
  }

  package var flag: String { "--" + rawValue.map { $0 == "." ? "-" : String($0) }.joined() }

  /// Whether this key accepts a list of values.
  var isList: Bool {
    [.vipAddress, .addressesNetworks, .httpNames, .historyKeep, .clusterFounders].contains(self)
  }

  /// Whether the value is a count, a size or a duration.
  var isQuantity: Bool {
    [
      .nodePreferred, .historyKeep, .memoryLimit, .etcdRequest, .etcdProgress, .backupEvery,
      .backupKeep, .authTokenLifetime, .authTokenIdle,
    ].contains(self)
  }

  package var variable: String {
    "QUOIN_" + rawValue.uppercased().map { $0 == "." ? "_" : String($0) }.joined()
  }
}
