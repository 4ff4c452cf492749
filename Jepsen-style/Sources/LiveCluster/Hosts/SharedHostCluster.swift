internal import ClientProtocol
internal import Glibc
internal import KeyValueClient

/// Three shared hosts with a secure cluster, the test addresses, their servers and an observer.
final class SharedHostCluster {
  let deployment: any HostDeployment
  let directory: String
  let client: KeyValueClient
  let observer: HostObserver
  /// The server of each host in order, and then the balancers' backends.
  let servers: [ChildProcess]
  private let reaper: ProcessGroupReaper
  private let kvctl: [String]
  private var foreignStates: [Set<String>]

  var systemd: SystemdDeployment? { deployment as? SystemdDeployment }

  init(_ deployment: any HostDeployment, in directory: String, kvctl program: String) async throws {
    (self.deployment, self.directory) = (deployment, directory)
    reaper = try ProcessGroupReaper()
    try deployment.createNetwork()
    try Self.connectClients()
    try BackendHost.createAll()
    for host in SharedHost.all { try host.prepare() }
    foreignStates = try SharedHost.all.map { try $0.foreignState() }
    let namespaces = SharedHost.all.map(\.namespace) + [TestNetworkTopology.observer]
    let arguments =
      namespaces.map { ($0, ["\(SharedHost.serverPort)"]) }
      + BackendHost.all.map { ($0.namespace, ["\(BackendHost.port)"] + $0.sharedAddresses) }
    servers = try arguments.map { [reaper] in
      try ChildProcess(
        NetworkNamespace(named: $0).commandPrefix + ["perl", "-e", SharedHost.serverScript] + $1,
        log: directory + "/servers.log", group: reaper.group)
    }
    let (caFile, user) = (try await deployment.install(), ClusterSecuritySetup.user)
    let endpoints = SharedHost.all.map { TestNetworkTopology.privateNode($0.number) }
    var configuration = ClientConfiguration(
      endpoints: endpoints, deadline: .seconds(2),
      credentials: .password(user: user.name, password: user.password))
    configuration.encryption = ClientEncryption(authority: TextFile.read(caFile))
    client = KeyValueClient(configuration)
    kvctl = [
      program, "--cacert", caFile, "--user", "\(user.name):\(user.password)", "--timeout", "30s",
      "--endpoints", endpoints.map(\.description).joined(separator: ","),
    ]
    let lockFiles = (deployment as? SystemdDeployment)?.unitLockFiles ?? []
    observer = try HostObserver(
      deployment.addresses, unitLockFiles: lockFiles,
      client: client)
  }

  /// Defines the addresses concurrently, because kvctl waits for conflict detection.
  func defineAddresses() async throws {
    let commands = try observer.state.addresses.map { address in
      let script = address.definition.map { #""$@" "# + $0 }.joined(separator: "\n")
      let log = "\(directory)/define-\(address).log"
      return (
        address, log,
        try ChildProcess(["sh", "-ec", script, "sh"] + kvctl, log: log, group: reaper.group)
      )
    }
    for (address, log, process) in commands
    where await process.exitStatus(within: .seconds(90)) != .exit(0) {
      observer.record(.healing, "cannot define \(address.label): \(TextFile.read(log))")
    }
  }

  /// Records a violation for each host whose foreign state has changed since the last check.
  func checkForeignState() throws {
    for (index, host) in SharedHost.all.enumerated() {
      let (old, new) = (foreignStates[index], try host.foreignState())
      guard old != new else { continue }
      foreignStates[index] = new
      observer.record(
        .harmless,
        "host \(host.number) lost \(old.subtracting(new).sorted()) "
          + "and gained \(new.subtracting(old).sorted())")
    }
  }

  /// Each host's log, addresses, neighbors and rules.
  var diagnostics: String {
    SharedHost.all.map { host in
      let kernel = try? host.run("ip address; ip neighbor; nft list ruleset")
      return "== host \(host.number)\n\(deployment.recentLog(of: host.number))\n\(kernel ?? "")"
    }.joined()
  }

  /// Links this process to the private network, and gives the probes their IPv6 addresses.
  private static func connectClients() throws(HarnessError) {
    try TestNetworkTopology.bridges.connect(
      .current(), port: "priv-api", bridge: TestNetworkTopology.privateBridge, interface: "api",
      addresses: ["10.78.0.200/24"])
    for (name, address) in [
      (TestNetworkTopology.client, "fd77::200"),
      (TestNetworkTopology.observer, HolderProbe.ipv6Address),
    ] {
      try NetworkNamespace(named: name).ip(["address add \(address)/64 dev eth0 nodad"])
    }
  }
}
