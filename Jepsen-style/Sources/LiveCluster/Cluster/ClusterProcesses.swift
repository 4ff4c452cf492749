internal import Certificates
internal import ClientProtocol
package import KeyValueClient
package import RaftTypes
internal import Synchronization

/// The nodes of a fault-injection run: their network, security, clocks and versions.
package final class ClusterProcesses: Sendable {
  private struct State {
    /// In a mixed-version test, the nodes that will run the second kvnode binary at their next
    /// start.
    var usingOtherVersion: Set<NodeID> = []
    /// In a mixed-version test, the nodes that were last started from the second kvnode binary.
    var startedAsOther: Set<NodeID> = []
    /// Nodes that run in a container.
    var containerized: Set<NodeID> = []
  }

  package let ids: [NodeID]
  package let network: any FaultInjectingNetwork
  package let virtualAddress: Endpoint?
  /// The cluster's CA and users, or nil if TLS and authentication are disabled.
  let security: ClusterSecuritySetup?
  private let launcher: ClusterLauncher
  private let programs: ExecutablePaths
  private let fakesClock: Bool
  private let state = Mutex(State())

  /// Creates the data directories under `directory` without starting any node.
  package init(
    _ ids: [NodeID], on network: any FaultInjectingNetwork, in directory: String,
    _ programs: ExecutablePaths,
    virtualAddress: Endpoint?, fakesClock: Bool = false,
    security: FaultTestOptions.SecurityMode = .off, level: FeatureLevel = .newest
  ) throws(HarnessError) {
    self.ids = ids
    self.network = network
    self.programs = programs
    self.virtualAddress = virtualAddress
    self.fakesClock = fakesClock
    try Directory.make(directory)
    let vip = virtualAddress.map { "vip:\n  address: \"\($0)\"\n  mode: loopback\n" } ?? ""
    launcher = try ClusterLauncher(kvnode: programs.kvnode) { number in
      let (id, stem) = (NodeID(UInt64(number)), "\(directory)/n\(number)")
      let (client, peer) = (network.clientAddress(id), network.peerAddress(id))
      var spec = NodeSpec(
        number, data: stem, configurationFile: stem + ".yaml", stem: stem,
        client: "\(client.host):\(client.port)", peer: peer.listens)
      spec.advertisedPeer = peer.dialed
      spec.settings = "profile: lan\n" + vip
      spec.commandPrefix = network.commandPrefix(id)
      return spec
    }
    try launcher.bootstrap(ids.map { Int($0.number) }, level: level)
    let hosts = Set(
      ids.map { network.clientAddress($0).host } + [virtualAddress?.host].compactMap(\.self))
    self.security =
      security == .off
      ? nil
      : try ClusterSecuritySetup(
        ids.map { [launcher] in launcher.spec(Int($0.number)) }, hosts: hosts.sorted(),
        encryptsPeers: security == .full,
        in: directory)
  }

  /// Creates a client that connects to `endpoints`, or to all nodes if `endpoints` is nil.
  func client(
    at endpoints: [Endpoint]? = nil, asRoot: Bool = true, deadline: Duration,
    replyTimeout: Duration = .seconds(2)
  ) -> KeyValueClient {
    var configuration = ClientConfiguration(
      endpoints: endpoints ?? ids.map(endpoint), deadline: deadline, replyTimeout: replyTimeout)
    if let security {
      for index in configuration.endpoints.indices {
        configuration.endpoints[index].isSecure = true
      }
      configuration.encryption = security.encryption
      let (name, password) = ClusterSecuritySetup.user
      configuration.credentials =
        asRoot ? ClusterSecuritySetup.root : .password(user: name, password: password)
    }
    return KeyValueClient(configuration)
  }

  func get(_ path: String, of id: NodeID) async -> RawHTTPRequest.Reply? {
    await RawHTTPRequest.get(path, of: endpoint(id), security)
  }

  private func spec(_ id: NodeID) -> NodeSpec { launcher.spec(Int(id.number)) }

  /// Returns the node's advertised addresses.
  func addresses(_ id: NodeID) -> (peer: String, client: String) {
    (network.peerAddress(id).dialed, spec(id).client)
  }

  /// Deletes a stopped node's data except its certificates. After a restart the node waits to be
  /// added to the cluster.
  package func wipe(_ id: NodeID) { spec(id).wipe(keeping: CertificateDirectory.name) }

  package func data(_ id: NodeID) -> String { spec(id).data }
  package func log(_ id: NodeID) -> String { spec(id).log }
  /// Returns the file from which libfaketime reads the node's clock offset.
  package func clockFile(_ id: NodeID) -> String { spec(id).stem + ".clock" }

  package func endpoint(_ id: NodeID) -> Endpoint {
    let (host, port) = network.clientAddress(id)
    return Endpoint(host: host, port: port)
  }

  /// Starts the node's process unless it is already running.
  package func start(_ id: NodeID) throws(HarnessError) {
    if let process = process(id), process.exitStatus() == nil { return }
    try spec(id).writeConfiguration()
    let (program, isContainerized) = state.withLock { state in
      state.startedAsOther.remove(id)
      if state.usingOtherVersion.contains(id) { state.startedAsOther.insert(id) }
      return (
        state.usingOtherVersion.contains(id) ? programs.other : nil,
        state.containerized.contains(id)
      )
    }
    // Launch kvnode through env(1) when faking its clock. libfaketime modifies the environment of
    // the first program that loads it, after which Swift cannot find that program's command-line
    // arguments. With env(1) as the first program, kvnode is unaffected.
    try launcher.start(
      Int(id.number), program: program,
      wrapper: (isContainerized ? ChildProcess.containerPrefix : []) + (fakesClock ? ["env"] : []),
      variables: fakesClock ? FakeClock.variables(clockFile(id)) : [])
  }

  func runsOtherVersion(_ id: NodeID) -> Bool { state.withLock { $0.startedAsOther.contains(id) } }

  /// In a mixed-version test, switches the node between the two kvnode binaries, effective at its
  /// next start.
  /// - Returns: All nodes that are now set to run the second binary.
  func toggleVersion(of id: NodeID) -> [NodeID] {
    state.withLock { state in
      if state.usingOtherVersion.remove(id) == nil { state.usingOtherVersion.insert(id) }
      return ids.filter { state.usingOtherVersion.contains($0) }
    }
  }

  /// Sets whether the node runs as PID 1 of a container, effective at its next start.
  func setContainerized(_ id: NodeID, _ isContainerized: Bool) {
    state.withLock { state in
      if isContainerized { state.containerized.insert(id) } else { state.containerized.remove(id) }
    }
  }

  /// Starts a second process on a copy of the node's data, simulating a cloned machine. The clone
  /// listens on other ports, and the caller must stop it.
  func startClone(of id: NodeID, on data: String) throws(HarnessError) -> ChildProcess {
    func otherPort(_ address: String) throws(HarnessError) -> String {
      guard let endpoint = Endpoint(address) else { throw HarnessError("\(address) is no address") }
      return "\(endpoint.host):\(endpoint.port + 50)"
    }
    var clone = spec(id)
    clone.data = data
    clone.stem += "-clone"
    clone.configurationFile = clone.stem + ".yaml"
    (clone.client, clone.peer) = (try otherPort(clone.client), try otherPort(clone.peer))
    try clone.writeConfiguration()
    return try launcher.startExtra(clone)
  }

  package func process(_ id: NodeID) -> ChildProcess? { launcher.process(Int(id.number)) }

  /// Sends SIGKILL and returns whether the process was still running.
  package func kill(_ id: NodeID) -> Bool { launcher.kill(Int(id.number)) }

  /// Stops the node gracefully. Returns the exit status, or nil if the node was not running.
  package func stop(_ id: NodeID) async -> ChildProcess.ExitStatus? {
    await launcher.stop(Int(id.number), within: .seconds(10))
  }

  /// The nodes that exited without the fault injector stopping them, and their exit statuses.
  package var unexpectedExits: [(id: NodeID, ending: ChildProcess.ExitStatus)] {
    ids.compactMap { id in launcher.unexpectedExit(of: Int(id.number)).map { (id, $0) } }
  }

  package func killAll() { launcher.killAll() }
}
