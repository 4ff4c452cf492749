internal import Certificates
internal import ClientProtocol
internal import Glibc
package import KeyValueClient
package import RaftTypes
internal import Synchronization

/// The processes of one cluster.
package final class LiveNodes: Sendable {
  private struct State {
    var processes: [NodeID: ChildProcess] = [:]
    /// Those that the nemesis has ended, or is about to.
    var ended: Set<NodeID> = []
    /// Those that run the other version of the program.
    var others: Set<NodeID> = []
    /// Those whose newest process does.
    var startedAsOther: Set<NodeID> = []
    /// Those that run in a container.
    var contained: Set<NodeID> = []
  }

  package let ids: [NodeID]
  package let network: any LiveNetwork
  package let virtualAddress: Endpoint?
  /// Nil: no TLS and no authentication.
  let security: LiveSecurity?
  private let folder: String
  private let programs: Programs
  private let janitor: Janitor
  private let fakesClock: Bool
  private let state = Mutex(State())

  /// Writes the disks below `folder`; starts nothing.
  package init(
    _ ids: [NodeID], on network: any LiveNetwork, in folder: String, _ programs: Programs,
    virtualAddress: Endpoint?, fakesClock: Bool = false, security: LiveOptions.Security = .off
  ) throws(LiveFailure) {
    self.ids = ids
    self.network = network
    self.folder = folder
    self.programs = programs
    self.virtualAddress = virtualAddress
    self.fakesClock = fakesClock
    try Folder.make(folder)
    janitor = try Janitor(log: folder + "/janitor.log")
    // A release that takes turns with this build may know no higher level.
    let places = ids.map { Self.place($0, network, folder) }
    try ClusterFormat.write(places, level: .first)
    let hosts = Set(
      ids.map { network.clientAddress($0).host } + [virtualAddress?.host].compactMap(\.self))
    self.security =
      security == .off
      ? nil
      : try LiveSecurity(
        places.map { ($0.id, $0.data) }, hosts: hosts.sorted(), encryptsPeers: security == .full,
        in: folder)
  }

  /// - Parameter endpoints: nil for those of all nodes.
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
      let (name, password) = LiveSecurity.user
      configuration.credentials =
        asRoot ? LiveSecurity.root : .password(user: name, password: password)
    }
    return KeyValueClient(configuration)
  }

  func get(_ path: String, of id: NodeID) async -> RawRequest.Reply? {
    await RawRequest.get(path, of: endpoint(id), security)
  }

  private static func place(
    _ id: NodeID, _ network: any LiveNetwork, _ folder: String
  ) -> ClusterFormat.Place {
    let client = network.clientAddress(id)
    return ClusterFormat.Place(
      id: id, data: "\(folder)/n\(id.number)", peer: network.peerAddress(id).dialed,
      client: "\(client.host):\(client.port)")
  }

  /// What the others believe to be the node's addresses.
  func addresses(_ id: NodeID) -> (peer: String, client: String) {
    let place = Self.place(id, network, folder)
    return (place.peer, place.client)
  }

  /// Empties the disk of a node that is down, but for its certificates. It then waits to be
  /// admitted.
  package func wipe(_ id: NodeID) {
    for name in Folder.names(in: data(id)) where name != CertificateFolder.name {
      if unlink("\(data(id))/\(name)") != 0 { Folder.remove("\(data(id))/\(name)") }
    }
  }

  package func data(_ id: NodeID) -> String { "\(folder)/n\(id.number)" }
  package func log(_ id: NodeID) -> String { "\(folder)/n\(id.number).log" }
  /// Where libfaketime reads the offset of the node's clock.
  package func clockFile(_ id: NodeID) -> String { "\(folder)/n\(id.number).clock" }

  package func endpoint(_ id: NodeID) -> Endpoint {
    let (host, port) = network.clientAddress(id)
    return Endpoint(host: host, port: port)
  }

  /// Starts the node's process, unless it runs.
  package func start(_ id: NodeID) throws(LiveFailure) {
    if let process = process(id), process.ended() == nil { return }
    let file = "\(folder)/n\(id.number).yaml"
    try TextFile.write(configuration(id), to: file)
    // libfaketime changes the environment in the first process that loads it, where Swift then
    // finds no arguments: so env(1) is the first, and becomes kvnode.
    let first = fakesClock ? ["env"] : []
    let (program, isContained) = state.withLock { state in
      state.startedAsOther.remove(id)
      if state.others.contains(id) { state.startedAsOther.insert(id) }
      return (
        state.others.contains(id) ? programs.other : nil,
        state.contained.contains(id)
      )
    }
    let words =
      network.wrapper(id) + (isContained ? ChildProcess.container : []) + first
      + [program ?? programs.kvnode, "--config", file]
    let variables = fakesClock ? FakeClock.variables(clockFile(id)) : []
    let process = try ChildProcess(
      words, log: log(id), group: janitor.group, variables: variables)
    state.withLock { state in
      state.processes[id] = process
      state.ended.remove(id)
    }
  }

  func runsOtherVersion(_ id: NodeID) -> Bool { state.withLock { $0.startedAsOther.contains(id) } }

  /// From its next start on the node runs the other version of the program, or again the first.
  /// - Returns: who runs the other one then.
  func exchangeProgram(of id: NodeID) -> [NodeID] {
    state.withLock { state in
      if state.others.remove(id) == nil { state.others.insert(id) }
      return ids.filter { state.others.contains($0) }
    }
  }

  /// Whether the node runs in a container from its next start on, as process 1 of its own.
  func contain(_ id: NodeID, _ isContained: Bool) {
    state.withLock { state in
      if isContained { state.contained.insert(id) } else { state.contained.remove(id) }
    }
  }

  /// Starts a second process from a copy of the node's disk: the same member on another machine.
  /// It listens elsewhere, and whoever has it ends it.
  func startClone(of id: NodeID, on data: String) throws(LiveFailure) -> ChildProcess {
    let file = "\(folder)/n\(id.number)-clone.yaml"
    let client = endpoint(id)
    let peer = network.peerAddress(id).listens
    guard let colon = peer.lastIndex(of: ":"), let port = UInt16(peer[peer.index(after: colon)...])
    else { throw LiveFailure("\(peer) is no address") }
    let text = configuration(
      id, data: data, client: "\(client.host):\(client.port + Self.clonePorts)",
      peer: "\(peer[..<colon]):\(port + Self.clonePorts)")
    try TextFile.write(text, to: file)
    return try ChildProcess(
      network.wrapper(id) + [programs.kvnode, "--config", file],
      log: "\(folder)/n\(id.number)-clone.log", group: janitor.group)
  }

  private static var clonePorts: UInt16 { 50 }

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

  /// kill -9; says whether the process lived until then.
  package func kill(_ id: NodeID) -> Bool {
    state.withLock { _ = $0.ended.insert(id) }
    guard let process = process(id), process.ended() == nil else { return false }
    process.end()
    return process.ended() == .signal(SIGKILL)
  }

  /// SIGTERM, and kill -9 when it has not ended within 10 s; says how it ended.
  package func stop(_ id: NodeID) async -> ChildProcess.Ending? {
    state.withLock { _ = $0.ended.insert(id) }
    guard let process = process(id), process.ended() == nil else { return nil }
    process.signal(SIGTERM)
    _ = await process.ended(within: .seconds(10))
    process.end()
    return process.ended()
  }

  /// Nodes whose process is over without the nemesis's doing, and how each ended.
  package var dead: [(id: NodeID, ending: ChildProcess.Ending)] {
    let (processes, ended) = state.withLock { ($0.processes, $0.ended) }
    return ids.compactMap { id in
      guard !ended.contains(id), let ending = processes[id]?.ended() else { return nil }
      return (id, ending)
    }
  }

  /// Ends all of them.
  package func endAll() {
    for process in state.withLock({ Array($0.processes.values) }) { process.end() }
  }
}
