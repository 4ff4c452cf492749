import CProcess
import Determinism
import Glibc
import GuardProtocol
import LinuxNetwork
import NetworkTypes
import RaftTypes

/// vipguard's single-threaded event loop: waits in epoll(7) for kvnode, the kernel, a signal or a
/// deadline.
///
/// It serves one kvnode, with one connection for the VIP and one per service address. Each
/// connection has its own `GuardPolicy`, which isolates it from the others.
final class GuardEventLoop {
  private let listener: SeqPacketSocket
  private let user: uid_t
  private let signals: Int32
  /// The networks allowed for service addresses. Empty allows none.
  private let networks: [IPNetwork]
  private let enforcesLeases: Bool
  private let claimedTerms = LatestClaimTermByAddress()
  private let noticeSockets = ReleaseNoticePeerSockets()
  private let nftSocket = NFTablesSocket()
  private let epoll: EpollSet
  private var clients: [KVNodeConnection] = []
  private var buffer = [UInt8](repeating: 0, count: GuardProtocol.Limits.packetBytes)
  private let watchdogPeriod: TimeSpan
  private var watchdog: Instant
  /// When each rate-limited line was last logged.
  private var lastLogged: [String: Instant] = [:]

  /// - Parameters:
  ///   - user: the user ID that a connecting kvnode must run as. Root is also accepted.
  ///   - signals: a signalfd(2) descriptor. Any signal received on it ends the loop.
  init(
    _ listener: SeqPacketSocket, user: uid_t, signals: Int32, networks: [IPNetwork],
    enforcesLeases: Bool
  ) throws {
    let epoll = try EpollSet()
    try epoll.add(signals)
    try epoll.add(listener.descriptor)
    self.epoll = epoll
    self.listener = listener
    self.user = user
    self.signals = signals
    self.networks = networks
    self.enforcesLeases = enforcesLeases
    watchdogPeriod = .microseconds(process_watchdog_period())
    watchdog = watchdogPeriod == .zero ? .distantFuture : BootClock.now()
  }

  /// Serves kvnode until a termination signal arrives. All addresses are released before this
  /// method returns.
  func run() throws {
    while true {
      notifyWatchdog()
      let readable = try wait()
      if readable.contains(signals) {
        for client in clients { try disconnect(client) }
        return
      }
      let now = BootClock.now()
      for client in clients
      where client.deadline <= now
        || client.registeredDescriptors.contains(where: readable.contains)
      {
        try handleEvents(client, readable)
        try register(client)
      }
      if readable.contains(listener.descriptor) { try acceptClient() }
    }
  }

  private func handleEvents(_ client: KVNodeConnection, _ readable: [Int32]) throws {
    let hasRequest = readable.contains(client.socket.descriptor)
    if hasRequest || client.network.descriptors.contains(where: readable.contains) {
      // Handle network events first, so that a request to claim an address takes into account the
      // conflict probe responses that arrived before the request.
      for event in client.network.events() { try send(client.policy.handle(event), client) }
    }
    // Read kvnode's requests before acting on an expired deadline, because a lease renewal waiting
    // in the socket may extend the deadline.
    let isDue = client.policy.nextDeadline <= BootClock.now()
    if hasRequest || isDue { try serve(client) }
    try send(client.policy.tick(), client)
  }

  /// Updates the client's deadline and registers the descriptors created by its handshake.
  private func register(_ client: KVNodeConnection) throws {
    guard isServed(client) else { return }
    client.deadline = client.policy.nextDeadline
    for descriptor in [client.socket.descriptor] + client.network.descriptors
    where !client.registeredDescriptors.contains(descriptor) {
      try epoll.add(descriptor)
      client.registeredDescriptors.append(descriptor)
    }
  }

  private func notifyWatchdog() {
    guard BootClock.now() >= watchdog else { return }
    watchdog = BootClock.now() + watchdogPeriod
    _ = process_notify("WATCHDOG=1")
  }

  /// Blocks until a descriptor is readable or the earliest deadline passes, and returns the
  /// readable descriptors.
  private func wait() throws(SystemError) -> [Int32] {
    let deadline = clients.reduce(watchdog) { min($0, $1.deadline) }
    // Round the timeout up to whole milliseconds to avoid a busy loop just before the deadline.
    // Waking slightly late is safe, because the fence (the nftables rules that block the address)
    // enforces the exact deadline in the kernel.
    let span = deadline.since(BootClock.now()) + .nanoseconds(999_999)
    let timeout = deadline == .distantFuture ? -1 : Int32(clamping: span.milliseconds)
    return try epoll.next(within: timeout)
  }

  private func acceptClient() throws {
    guard let (socket, peer) = listener.accept() else { return }
    guard peer.user == 0 || peer.user == user else {
      logLine(
        """
        rejected a connection from process \(peer.process) of user \(peer.user): only root and \
        the user in --uid may connect
        """)
      _ = socket.send(
        GuardReply.unusable(
          "user \(peer.user) is not allowed to use this vipguard; see its --uid option"
        ).bytes)
      return
    }
    guard clients.allSatisfy({ $0.peer.process == peer.process }) else {
      let message = "vipguard already serves another kvnode; each node needs its own vipguard"
      _ = socket.send(GuardReply.unusable(message).bytes)
      return
    }
    let network = LinuxHostNetwork(
      enforcesLeases: enforcesLeases, noticeSockets: noticeSockets, nftSocket: nftSocket)
    let client = KVNodeConnection(
      socket, peer, network: network, claimedTerms: claimedTerms, isServiceAddress: false)
    clients.append(client)
    try register(client)
  }

  private func serve(_ client: KVNodeConnection) throws {
    for _ in 0..<Limits.eventsPerIteration {
      guard isServed(client) else { return }
      switch client.socket.receive(into: &buffer) {
      case .wouldBlock: return
      case .closed:
        if client.policy.client != nil { logLine("\(client.logPrefix)kvnode has disconnected") }
        return try disconnect(client, isDead: true)
      case .packet(let packet, let sockets):
        client.network.received(sockets)
        let request: GuardRequest
        do {
          request = try GuardRequest(packet: packet)
        } catch {
          return try send(
            [
              .unusable(
                """
                invalid message from kvnode: \(error); check that vipguard and kvnode are the same \
                version
                """)
            ], client)
        }
        if let reason = rejectionReason(to: request, of: client) {
          return try send([.unusable(reason)], client)
        }
        try send(client.policy.receive(request), client)
      }
    }
  }

  private func isServed(_ client: KVNodeConnection) -> Bool { clients.contains { $0 === client } }

  /// Why the request is not permitted, or nil if it is.
  private func rejectionReason(to request: GuardRequest, of client: KVNodeConnection) -> String? {
    if case .forward(let forwarding?) = request {
      let family = client.policy.client?.hello.addresses[0].address.family
      let outside = forwarding.targets.first { target in
        target.address.family != family || !networks.contains { $0.contains(target.address) }
      }
      guard client.isServiceAddress else {
        return "load balancing is supported only for service addresses"
      }
      return outside.map { "the backend \($0.address) is outside vipguard's --networks" }
    }
    guard let hello = request.hello, client.policy.client == nil else { return nil }
    let others = clients.compactMap { $0 === client ? nil : $0.policy.client?.hello }
    for entry in hello.addresses
    where others.contains(where: { $0.addresses.contains { $0.address == entry.address } }) {
      return
        "vipguard already manages \(entry.address) for another client; check for a second kvnode"
    }
    guard case .serve = request else {
      let isFirst = clients.allSatisfy { $0 === client || $0.isServiceAddress }
      return isFirst
        ? nil : "vipguard already serves another kvnode; each node needs its own vipguard"
    }
    client.isServiceAddress = true
    for entry in hello.addresses where !networks.contains(where: { $0.contains(entry.address) }) {
      return networks.isEmpty
        ? "vipguard is not configured for service addresses; start it with --networks"
        : "\(entry.address) is outside the networks that vipguard may manage (--networks)"
    }
    return nil
  }

  private func send(_ replies: [GuardReply], _ client: KVNodeConnection) throws {
    for reply in replies {
      logReply(reply, client)
      guard isServed(client) else { return }
      var isGone = !client.socket.send(reply.bytes)
      if case .unusable = reply { isGone = true }
      // Disconnect if the reply was `unusable` or could not be sent. A kvnode that no longer reads
      // its socket is stalled, and must not keep an address after its lease expires.
      if isGone { return try disconnect(client) }
    }
  }

  private func disconnect(_ client: KVNodeConnection, isDead: Bool = false) throws {
    clients.removeAll { $0 === client }
    for descriptor in client.registeredDescriptors { epoll.remove(descriptor) }
    client.registeredDescriptors = []
    try client.policy.handleDisconnect(isDead: isDead)
    if clients.isEmpty { noticeSockets.sockets = [] }
  }

  private func logReply(_ reply: GuardReply, _ client: KVNodeConnection) {
    let name = client.logPrefix
    switch reply {
    case .ready(let statuses):
      if name.isEmpty {
        logLine("serving process \(client.peer.process) of user \(client.peer.user)")
      }
      for status in statuses {
        guard case .lifetimeOnly(let reason) = status.tier else { continue }
        logLine("\(name)no nftables fence, relying on address expiry only: \(reason)")
      }
    case .unusable(let reason): logRateLimited(name + reason)
    case .claimed(let term): logLine("\(name)holds the address in term \(term.number)")
    case .refused(let term, let rejection):
      logRateLimited(
        "\(name)rejected kvnode's claim of the address in term \(term.number): \(rejection)")
    case .released(let term): logLine("\(name)released the address held in term \(term.number)")
    case .lost(let term, let loss):
      logLine("\(name)lost the address held in term \(term.number): \(loss)")
    case .announced, .detected: break
    case .carrier(let isUp): logLine(name + (isUp ? "the link is up" : "the link is down"))
    case .conflict(let address, let otherHost):
      logRateLimited(
        "address conflict: \(otherHost) claims \(address); remove the address from that host")
    }
  }

  /// Logs a line at most once a minute, because kvnode retries failed claims every few seconds.
  private func logRateLimited(_ line: String) {
    let now = BootClock.now()
    lastLogged = lastLogged.filter { now < $0.value + Limits.logRepeatInterval }
    guard lastLogged[line] == nil else { return }
    lastLogged[line] = now
    logLine(line)
  }
}
