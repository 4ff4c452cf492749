internal import Certificates
internal import ClientProtocol
internal import Glibc
internal import KeyValueClient

/// Quoin as unsupervised processes in network namespaces.
struct NamespaceDeployment: HostDeployment {
  private var lab: NamespaceTestCluster
  private let reaper: ProcessGroupReaper

  init(_ lab: NamespaceTestCluster) throws(HarnessError) {
    self.lab = lab
    self.lab.hasPrivateAPI = true
    // The namespaces are private to this run, so no later command could find the daemons.
    let pids = SharedHost.all.map { "$(ip netns pids \($0.namespace))" }.joined(separator: " ")
    reaper = try ProcessGroupReaper(cleanup: "kill -9 " + pids)
  }

  /// A unit needs systemd, and a balancer needs the fence.
  var addresses: [TestAddress] {
    guard !lab.plan.isNegativeControl else { return [.vip, .plain, .groupMember] }
    return TestAddress.allCases.filter { $0 != .unit }
  }

  func createNetwork() throws { try lab.create() }

  func install() async throws -> String {
    try lab.up()
    let caFile = CertificateDirectory(in: lab.hostDirectory(1) + "/data").caFile
    var configuration = ClientConfiguration(
      endpoints: lab.plan.hosts.map(TestNetworkTopology.privateNode), deadline: .seconds(60),
      replyTimeout: .seconds(20))
    configuration.encryption = ClientEncryption(authority: TextFile.read(caFile))
    let client = KeyValueClient(configuration)
    defer { client.close() }
    let user = ClusterSecuritySetup.user
    try await client.addUser(user.name, password: user.password, roles: ["root"])
    try await client.enableAuthentication(rootPassword: ClusterSecuritySetup.rootPassword)
    return caFile
  }

  func signal(_ number: Int32, to daemon: String, on host: Int) {
    lab.daemon(daemon, on: host)?.signal(number)
  }

  func kill(_ daemons: [String], on host: Int) {
    // Stopped first, so that neither reacts to the other's death.
    for daemon in daemons { signal(SIGSTOP, to: daemon, on: host) }
    for daemon in daemons { lab.daemon(daemon, on: host)?.killAndWait() }
  }

  func start(_ host: Int) throws { try lab.start(host) }

  func recentLog(of host: Int) -> String {
    let logs = ["kvnode", "vipguard"].map { "\(lab.hostDirectory(host))/\($0).log" }
    return (try? ExternalCommand.run(["tail", "-n", "40"] + logs)) ?? ""
  }
}
