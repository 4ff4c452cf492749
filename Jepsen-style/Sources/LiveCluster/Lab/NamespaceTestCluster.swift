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
  let level: FeatureLevel

  /// Describes a test cluster without starting it. `directory` is the absolute path for data, logs
  /// and PID files. It is deleted when the cluster is torn down. Earlier releases need a lower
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
      TestNetworkNamespaces.present.count == plan.namespaces.count
    else { return nil }
    return NamespaceTestCluster(plan, in: directory, programs)
  }

  /// The reason why this machine or user cannot run a lab, or nil if it can.
  package static var unavailableReason: String? {
    guard geteuid() == 0 else { return "the lab makes network namespaces: run it as root" }
    let needed = ["ip", "nft", "nsenter", "setpriv", "setsid", "unshare"]
    let missing = needed.filter { !ExternalCommand.exists($0) }
    guard missing.isEmpty else {
      return "missing programs: \(missing.joined(separator: ", ")) "
        + "(Debian: iproute2, nftables, util-linux)"
    }
    // Try to create a namespace, because inside a container even root may not be allowed to.
    guard (try? ExternalCommand.run(["unshare", "--net", "--mount", "true"])) != nil else {
      return "this root may not make network namespaces: the container needs CAP_SYS_ADMIN"
    }
    return nil
  }

  var hookDirectory: String { directory + "/programs" }
  var kvctl: String { programs.path("kvctl") }

  /// Whether this machine can create a test cluster and is not already running the nodes of another
  /// one.
  package static var isAvailable: Bool {
    guard unavailableReason == nil else { return false }
    return (try? TestNetworkNamespaces.directoryOfOtherLab(than: "")) == .some(nil)
  }

  package func vipguard(_ host: Int) -> DaemonProcess {
    DaemonProcess("vipguard", in: hostDirectory(host))
  }
  package func node(_ host: Int) -> DaemonProcess {
    DaemonProcess("kvnode", in: hostDirectory(host))
  }
  package func hostDirectory(_ host: Int) -> String { "\(directory)/h\(host)" }

  /// Creates the lab if necessary and starts any process that is not running.
  package func up() throws(HarnessError) {
    if Self.existing(in: directory, programs)?.plan != plan { try create() }
    for host in plan.hosts { try start(host) }
  }

  /// Replaces any earlier lab with new disks and a new network, and starts nothing.
  func create() throws(HarnessError) {
    if let other = try TestNetworkNamespaces.directoryOfOtherLab(than: directory) {
      throw HarnessError("another lab runs, in \(other): take it down first")
    }
    try Self.down(in: directory)
    try Directory.make(directory)
    try Directory.make(hookDirectory)
    try ClusterBootstrap.write(plan.hosts.map(memberSpec), level: level)
    // Enable TLS between peers, as in production, because TLS affects how peers detect a dead
    // node.
    _ = try ClusterSecuritySetup.issueCertificates(
      to: plan.hosts.map(memberSpec).map { ($0.id, $0.data) },
      hosts: plan.hosts.map(TestNetworkTopology.privateAddress),
      TLSModes(clients: hasPrivateAPI ? .on : .off, members: .on))
    try TestNetworkNamespaces.build(plan)
    // Write the `plan` file last. If setup is interrupted, the next command finds no such file
    // and removes the incomplete lab.
    try TextFile.write(plan.text, to: directory + "/plan")
  }

  private func clientEndpoint(_ host: Int) -> Endpoint {
    hasPrivateAPI ? TestNetworkTopology.privateNode(host) : TestNetworkTopology.node(host)
  }

  private func memberSpec(_ host: Int) -> ClusterBootstrap.MemberSpec {
    ClusterBootstrap.MemberSpec(
      id: NodeID(UInt64(host)), data: hostDirectory(host) + "/data",
      peer: "\(TestNetworkTopology.privateAddress(host)):\(TestNetworkTopology.peerPort)",
      client: clientEndpoint(host).description)
  }

  /// Moves this process into the client's network namespace, which may re-execute the program.
  package func enterClientNamespace() throws(HarnessError) {
    try TestNetworkNamespaces.enterClientNamespace()
  }

  /// Replaces any existing test cluster, waits until the new one is ready, and moves this process
  /// into the client's network namespace.
  package func recreateAndEnter() async throws {
    // `enterClientNamespace` re-executes the program, which calls this method again. The second
    // call has nothing to do.
    guard !TestNetworkNamespaces.isInClientNamespace else { return }
    unlink(directory + "/plan")
    try up()
    try await TestClusterReadinessCheck(self).waitUntilReady()
    try enterClientNamespace()
  }

  /// Starts the host's vipguard and kvnode unless they are already running.
  package func start(_ host: Int) throws(HarnessError) {
    let inside = TestNetworkNamespaces.enter(TestNetworkTopology.host(host))
    if plan.hasVIP {
      let broken = plan.isNegativeControl ? ["--negative-control"] : []
      try vipguard(host).start(
        inside + [programs.path("vipguard"), "--socket", socket(host)]
          + ["--networks", TestNetworkTopology.serviceNetworks] + broken)
    }
    let file = hostDirectory(host) + "/kvnode.yaml"
    try TextFile.write(configuration(host), to: file)
    // Drop all capabilities, because the node must work without privileges.
    let unprivileged = ["setpriv", "--bounding-set=-all", "--inh-caps=-all", "--no-new-privs"]
    try node(host).start(inside + unprivileged + [programs.kvnode, "--config", file])
  }

  /// Restarts the host's vipguard and kvnode, whatever their state.
  package func restart(_ host: Int) throws(HarnessError) {
    stop(host)
    try start(host)
  }

  /// Stops the host's kvnode and vipguard gracefully.
  package func stop(_ host: Int) {
    node(host).stop()
    vipguard(host).stop()
  }

  /// Removes the processes, namespaces and directory of any earlier lab.
  package static func down(in directory: String) throws(HarnessError) {
    for host in 1...9 {
      // Kill by PID file too: a process whose namespace was already deleted keeps running, but `ip
      // netns pids` no longer finds it.
      for name in ["kvnode", "vipguard"] { DaemonProcess(name, in: "\(directory)/h\(host)").kill() }
    }
    try TestNetworkNamespaces.remove()
    Directory.empty(directory)
    rmdir(directory)
  }

  private func socket(_ host: Int) -> String { hostDirectory(host) + "/vipguard.sock" }

  private func configuration(_ host: Int) -> String {
    """
    node:
      id: \(host)
      data: "\(hostDirectory(host))/data"
    listen:
      client: "\(clientEndpoint(host))"
      peer: "\(TestNetworkTopology.privateAddress(host)):\(TestNetworkTopology.peerPort)"
    profile: \(plan.profile)

    """
      + (plan.hasVIP
        ? """
        vip:
          mode: interface
          address: "\(TestNetworkTopology.virtualAddress)/32"
          interface: eth0
          guard: "\(socket(host))"
        addresses:
          networks: "\(TestNetworkTopology.serviceNetworks)"
          programs: "\(hookDirectory)"

        """ : "")
  }
}
