internal import Certificates
internal import ClientProtocol
internal import Glibc
internal import KeyValueClient
internal import RaftTypes

/// A cluster in bridged network namespaces on one machine, as used by `scripts/lab`.
///
/// The state is always read from the kernel and from PID files, so every command can continue from
/// whatever an earlier command or a crash left behind.
package struct NamespaceTestCluster: Sendable {
  package let plan: TestNetworkTopology
  private let directory: String
  private let programs: ExecutablePaths
  /// Whether the nodes serve clients with TLS on the private network, where status stays available
  /// during faults of the public interface.
  var hasPrivateAPI = false
  private let level: FeatureLevel

  /// Describes a test cluster without starting it. `directory` is the absolute path for data, logs
  /// and PID files. It is deleted when the cluster is torn down. The previous release needs a lower
  /// feature `level` than the newest.
  package init(
    _ plan: TestNetworkTopology, in directory: String, _ programs: ExecutablePaths,
    level: UInt8? = nil
  ) {
    self.level = level.map { FeatureLevel($0) } ?? .newest
    self.plan = plan
    self.directory = directory
    self.programs = programs
  }

  /// Returns the lab that is currently set up, if any.
  package static func existing(in directory: String, _ programs: ExecutablePaths)
    -> NamespaceTestCluster?
  {
    guard let plan = TestNetworkTopology(text: TextFile.read(directory + "/plan")),
      TestNetworkTopology.present.count == plan.namespaces.count
    else { return nil }
    return NamespaceTestCluster(plan, in: directory, programs)
  }

  /// The reason why this machine or user cannot run a lab, or nil if it can.
  package static var unavailableReason: String? {
    NetworkNamespace.unavailableReason(needing: ["nft", "setpriv", "setsid"])
  }

  var hookDirectory: String { directory + "/programs" }
  var kvctl: String { programs.kvctl }

  private var launcher: ClusterLauncher { ClusterLauncher(daemon: programs.kvnode, spec: spec) }

  /// The host's `kvnode` or `vipguard`, if it is running.
  package func daemon(_ name: String, on host: Int) -> ChildProcess? {
    ChildProcess.daemon(at: "\(hostDirectory(host))/\(name)")
  }
  func vipguard(_ host: Int) -> ChildProcess? { daemon("vipguard", on: host) }
  func node(_ host: Int) -> ChildProcess? { launcher.process(host) }
  package func hostDirectory(_ host: Int) -> String { "\(directory)/h\(host)" }

  /// Creates the lab if necessary and starts any process that is not running.
  package func up() throws(HarnessError) {
    if Self.existing(in: directory, programs)?.plan != plan { try create() }
    for host in plan.hosts { try start(host) }
  }

  /// Replaces any earlier lab with new disks and a new network, and starts nothing.
  func create() throws(HarnessError) {
    if let other = try directoryOfOtherLab() {
      throw HarnessError("another lab runs, in \(other): take it down first")
    }
    try Self.down(in: directory)
    try Directory.make(directory)
    try Directory.make(hookDirectory)
    try launcher.bootstrap(plan.hosts, level: level)
    // Enable TLS between peers, as in production, because TLS affects how peers detect a dead
    // node.
    _ = try ClusterSecuritySetup.issueCertificates(
      to: plan.hosts.map(spec), hosts: plan.hosts.map(TestNetworkTopology.privateAddress),
      TLSModes(clients: hasPrivateAPI ? .on : .off, members: .on))
    try plan.build()
    // Write the `plan` file last. If setup is interrupted, the next command finds no such file
    // and removes the incomplete lab.
    try TextFile.write(plan.text, to: directory + "/plan")
  }

  /// Returns the directory of another lab whose nodes are running, if there is one. Only one lab at
  /// a time can have the names in /run/netns.
  private func directoryOfOtherLab() throws(HarnessError) -> String? {
    for namespace in TestNetworkTopology.present {
      for pid in try namespace.pids() {
        let arguments = TextFile.read("/proc/\(pid)/cmdline").split(separator: "\0")
        guard let file = arguments.last, file.hasSuffix("/kvnode.yaml") else { continue }
        let home = String(file.dropLast("/h1/kvnode.yaml".count))
        if home != directory { return home }
      }
    }
    return nil
  }

  /// Moves this process into the client's network namespace, which may re-execute the program.
  package func enterClientNamespace() throws(HarnessError) {
    let client = NetworkNamespace(named: TestNetworkTopology.client)
    guard !client.isCurrent else { return }
    guard client.exists else { throw HarnessError("there is no \(client.path)") }
    try ExternalCommand.reexecute(under: ["nsenter", "--net=\(client.path)", "--"])
  }

  /// Replaces any existing test cluster, waits until the new one is ready, and moves this process
  /// into the client's network namespace.
  package func recreateAndEnter() async throws {
    // `enterClientNamespace` re-executes the program, which calls this method again. The second
    // call has nothing to do.
    guard !NetworkNamespace(named: TestNetworkTopology.client).isCurrent else { return }
    unlink(directory + "/plan")
    try up()
    try await TestClusterReadinessCheck(self).waitUntilReady()
    try enterClientNamespace()
  }

  /// Starts the host's vipguard and kvnode unless they are already running.
  package func start(_ host: Int) throws(HarnessError) {
    if plan.hasVIP {
      try ChildProcess.startDaemon(
        commandPrefix(host) + [programs.vipguard, "--socket", socket(host)]
          + ["--networks", TestNetworkTopology.serviceNetworks]
          + (plan.isNegativeControl ? ["--negative-control"] : []),
        at: hostDirectory(host) + "/vipguard")
    }
    try spec(host).writeConfiguration()
    // Drop all capabilities, because the node must work without privileges.
    try launcher.start(
      host, wrapper: ["setpriv", "--bounding-set=-all", "--inh-caps=-all", "--no-new-privs"])
  }

  /// Restarts the host's vipguard and kvnode, whatever their state.
  package func restart(_ host: Int) throws(HarnessError) {
    stop(host)
    try start(host)
  }

  /// Stops the host's kvnode and vipguard gracefully.
  package func stop(_ host: Int) {
    node(host)?.stop()
    vipguard(host)?.stop()
  }

  /// Removes the processes, namespaces and directory of any earlier lab.
  package static func down(in directory: String) throws(HarnessError) {
    for host in 1...9 {
      // Kill by PID file too: a process whose namespace was already deleted keeps running, but `ip
      // netns pids` no longer finds it.
      for name in ["kvnode", "vipguard"] {
        ChildProcess.daemon(at: "\(directory)/h\(host)/\(name)")?.killAndWait()
      }
    }
    for namespace in TestNetworkTopology.present { try namespace.remove() }
    Directory.empty(directory)
    rmdir(directory)
  }

  private func socket(_ host: Int) -> String { hostDirectory(host) + "/vipguard.sock" }

  private func commandPrefix(_ host: Int) -> [String] {
    NetworkNamespace(named: TestNetworkTopology.host(host)).commandPrefix
  }

  private func spec(_ host: Int) -> NodeSpec {
    let home = hostDirectory(host)
    let client =
      hasPrivateAPI ? TestNetworkTopology.privateNode(host) : TestNetworkTopology.node(host)
    var spec = NodeSpec(
      host, data: home + "/data", configurationFile: home + "/kvnode.yaml", stem: home + "/kvnode",
      client: client.description,
      peer: "\(TestNetworkTopology.privateAddress(host)):\(TestNetworkTopology.peerPort)")
    spec.commandPrefix = commandPrefix(host)
    spec.settings = "profile: \(plan.profile)\n"
    guard plan.hasVIP else { return spec }
    spec.settings += """
      vip:
        mode: interface
        address: "\(TestNetworkTopology.virtualAddress)/32"
        interface: eth0
        guard: "\(socket(host))"
      addresses:
        networks: "\(TestNetworkTopology.serviceNetworks)"
        programs: "\(hookDirectory)"

      """
    return spec
  }
}
