internal import Certificates
internal import ClientProtocol
internal import Glibc
package import KeyValueClient
package import RaftTypes
internal import Synchronization

/// Configures, starts and stops the kvnode processes of a test cluster.
package final class ClusterProcesses: Sendable {
  private struct State {
    var processes: [NodeID: ChildProcess] = [:]
    /// Nodes that fault injection has stopped or is about to stop, so their exit is expected.
    var stoppedOnPurpose: Set<NodeID> = []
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
  private let directory: String
  private let programs: ExecutablePaths
  private let reaper: ProcessGroupReaper
  private let fakesClock: Bool
  private let state = Mutex(State())

  /// Creates the data directories under `directory` without starting any node.
  package init(
    _ ids: [NodeID], on network: any FaultInjectingNetwork, in directory: String,
    _ programs: ExecutablePaths,
    virtualAddress: Endpoint?, fakesClock: Bool = false,
    security: FaultTestOptions.SecurityMode = .off
  ) throws(HarnessError) {
    self.ids = ids
    self.network = network
    self.directory = directory
    self.programs = programs
    self.virtualAddress = virtualAddress
    self.fakesClock = fakesClock
    try Directory.make(directory)
    reaper = try ProcessGroupReaper(log: directory + "/janitor.log")
    // Bootstrap at feature level 1, because the older release in a mixed-version test may not
    // support a higher level.
    let specs = ids.map { Self.memberSpec($0, network, directory) }
    try ClusterBootstrap.write(specs, level: .first)
    let hosts = Set(
      ids.map { network.clientAddress($0).host } + [virtualAddress?.host].compactMap(\.self))
    self.security =
      security == .off
      ? nil
      : try ClusterSecuritySetup(
        specs.map { ($0.id, $0.data) }, hosts: hosts.sorted(), encryptsPeers: security == .full,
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

  private static func memberSpec(
    _ id: NodeID, _ network: any FaultInjectingNetwork, _ directory: String
  ) -> ClusterBootstrap.MemberSpec {
    let client = network.clientAddress(id)
    return ClusterBootstrap.MemberSpec(
      id: id, data: "\(directory)/n\(id.number)", peer: network.peerAddress(id).dialed,
      client: "\(client.host):\(client.port)")
  }

  /// Returns the node's advertised addresses.
  func addresses(_ id: NodeID) -> (peer: String, client: String) {
    let spec = Self.memberSpec(id, network, directory)
    return (spec.peer, spec.client)
  }

  /// Deletes a stopped node's data except its certificates. After a restart the node waits to be
  /// added to the cluster.
  package func wipe(_ id: NodeID) {
    for name in Directory.names(in: data(id)) where name != CertificateDirectory.name {
      if unlink("\(data(id))/\(name)") != 0 { Directory.remove("\(data(id))/\(name)") }
    }
  }

  package func data(_ id: NodeID) -> String { "\(directory)/n\(id.number)" }
  package func log(_ id: NodeID) -> String { "\(directory)/n\(id.number).log" }
  /// Returns the file from which libfaketime reads the node's clock offset.
  package func clockFile(_ id: NodeID) -> String { "\(directory)/n\(id.number).clock" }

  package func endpoint(_ id: NodeID) -> Endpoint {
    let (host, port) = network.clientAddress(id)
    return Endpoint(host: host, port: port)
  }

  /// Starts the node's process unless it is already running.
  package func start(_ id: NodeID) throws(HarnessError) {
    if let process = process(id), process.exitStatus() == nil { return }
    let file = "\(directory)/n\(id.number).yaml"
    try TextFile.write(configuration(id), to: file)
    // Launch kvnode through env(1) when faking its clock. libfaketime modifies the environment of
    // the first program that loads it, after which Swift cannot find that program's command-line
    // arguments. With env(1) as the first program, kvnode is unaffected.
    let launcher = fakesClock ? ["env"] : []
    let (program, isContainerized) = state.withLock { state in
      state.startedAsOther.remove(id)
      if state.usingOtherVersion.contains(id) { state.startedAsOther.insert(id) }
      return (
        state.usingOtherVersion.contains(id) ? programs.other : nil,
        state.containerized.contains(id)
      )
    }
    let arguments =
      network.commandPrefix(id) + (isContainerized ? ChildProcess.containerPrefix : []) + launcher
      + [program ?? programs.kvnode, "--config", file]
    let variables = fakesClock ? FakeClock.variables(clockFile(id)) : []
    let process = try ChildProcess(
      arguments, log: log(id), group: reaper.group, variables: variables)
    state.withLock { state in
      state.processes[id] = process
      state.stoppedOnPurpose.remove(id)
    }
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
    let file = "\(directory)/n\(id.number)-clone.yaml"
    let client = endpoint(id)
    let peer = network.peerAddress(id).listens
    guard let colon = peer.lastIndex(of: ":"), let port = UInt16(peer[peer.index(after: colon)...])
    else { throw HarnessError("\(peer) is no address") }
    let text = configuration(
      id, data: data, client: "\(client.host):\(client.port + Self.clonePortOffset)",
      peer: "\(peer[..<colon]):\(port + Self.clonePortOffset)")
    try TextFile.write(text, to: file)
    return try ChildProcess(
      network.commandPrefix(id) + [programs.kvnode, "--config", file],
      log: "\(directory)/n\(id.number)-clone.log", group: reaper.group)
  }

  private static var clonePortOffset: UInt16 { 50 }

  private func configuration(_ id: NodeID) -> String {
    configuration(
      id, data: data(id), client: "\(endpoint(id))", peer: network.peerAddress(id).listens)
  }

  private func configuration(
    _ id: NodeID, data: String, client: String, peer: String
  ) -> String {
    """
    node:
      id: \(id.number)
      data: "\(data)"
    listen:
      client: "\(client)"
      peer: "\(peer)"
    profile: lan

    """ + (virtualAddress.map { "vip:\n  address: \"\($0)\"\n  mode: loopback\n" } ?? "")
  }

  package func process(_ id: NodeID) -> ChildProcess? { state.withLock { $0.processes[id] } }

  /// Sends SIGKILL and returns whether the process was still running.
  package func kill(_ id: NodeID) -> Bool {
    state.withLock { _ = $0.stoppedOnPurpose.insert(id) }
    guard let process = process(id), process.exitStatus() == nil else { return false }
    process.terminate()
    return process.exitStatus() == .signal(SIGKILL)
  }

  /// Sends SIGTERM, then SIGKILL after 10 s. Returns the exit status, or nil if the node was not
  /// running.
  package func stop(_ id: NodeID) async -> ChildProcess.ExitStatus? {
    state.withLock { _ = $0.stoppedOnPurpose.insert(id) }
    guard let process = process(id), process.exitStatus() == nil else { return nil }
    process.signal(SIGTERM)
    _ = await process.exitStatus(within: .seconds(10))
    process.terminate()
    return process.exitStatus()
  }

  /// The nodes that exited without the fault injector stopping them, and their exit statuses.
  package var unexpectedExits: [(id: NodeID, ending: ChildProcess.ExitStatus)] {
    let (processes, ended) = state.withLock { ($0.processes, $0.stoppedOnPurpose) }
    return ids.compactMap { id in
      guard !ended.contains(id), let exitStatus = processes[id]?.exitStatus() else { return nil }
      return (id, exitStatus)
    }
  }

  package func killAll() {
    for process in state.withLock({ Array($0.processes.values) }) { process.terminate() }
  }
}
