import CProcess
import Determinism
import Glibc
import GuardProtocol
import LinuxNetwork
import NetworkTypes
import RaftTypes

/// The one thread of the guard: waits in epoll(7) for kvnode, the kernel, a signal or a deadline,
/// and lets the keepers decide.
///
/// It serves one kvnode, which has a connection for the cluster's address and one for each service
/// address. Each has a keeper of its own, so that nothing that happens to one touches another.
final class GuardLoop {
  private let listener: PacketSocket
  private let user: uid_t
  private let signals: Int32
  /// Where service addresses may be; empty: there are none.
  private let networks: [IPNetwork]
  private let isHonest: Bool
  private let memory = TermMemory()
  private let heirs = Heirs()
  private let gates = GateSocket()
  private let waiting: WaitingSet
  private var clients: [ServedClient] = []
  private var buffer = [UInt8](repeating: 0, count: GuardProtocol.Limits.requestBytes)
  private let watchdogPeriod: TimeSpan
  private var watchdog: Instant
  /// What was said last of what may be tried again and again, and when.
  private var repeated: [String: Instant] = [:]

  /// - Parameters:
  ///   - user: whose kvnode is served, besides root's.
  ///   - signals: a signalfd(2); what it reports ends the loop.
  init(
    _ listener: PacketSocket, user: uid_t, signals: Int32, networks: [IPNetwork], isHonest: Bool
  ) throws {
    let waiting = try WaitingSet()
    try waiting.add(signals)
    try waiting.add(listener.descriptor)
    self.waiting = waiting
    self.listener = listener
    self.user = user
    self.signals = signals
    self.networks = networks
    self.isHonest = isHonest
    watchdogPeriod = .microseconds(process_watchdog_period())
    watchdog = watchdogPeriod == .zero ? .distantFuture : BootClock.now()
  }

  /// Serves until a signal asks for the end; nothing is held then.
  func run() throws {
    while true {
      tellWatchdog()
      let readable = try wait()
      if readable.contains(signals) {
        for client in clients { try hangUp(client) }
        return
      }
      let now = BootClock.now()
      for client in clients
      where client.deadline <= now || client.awaited.contains(where: readable.contains) {
        try attend(client, readable)
        try waitFor(client)
      }
      if readable.contains(listener.descriptor) { try admit() }
    }
  }

  private func attend(_ client: ServedClient, _ readable: [Int32]) throws {
    let isCalled = readable.contains(client.socket.descriptor)
    if isCalled || client.machine.descriptors.contains(where: readable.contains) {
      // First what the segment and the host say: an answer that came before a claim counts in it.
      for event in client.machine.events() { try answer(client.keeper.notice(event), client) }
    }
    // Then kvnode, whose renewal may lie there beside a deadline that it moves.
    let isDue = client.keeper.nextDeadline <= BootClock.now()
    if isCalled || isDue { try serve(client) }
    try answer(client.keeper.pass(), client)
  }

  /// Notes what gives it its next turn. Descriptors come with its hello, and go only with it.
  private func waitFor(_ client: ServedClient) throws {
    guard isServed(client) else { return }
    client.deadline = client.keeper.nextDeadline
    for descriptor in [client.socket.descriptor] + client.machine.descriptors
    where !client.awaited.contains(descriptor) {
      try waiting.add(descriptor)
      client.awaited.append(descriptor)
    }
  }

  private func tellWatchdog() {
    guard BootClock.now() >= watchdog else { return }
    watchdog = BootClock.now() + watchdogPeriod
    _ = process_notify("WATCHDOG=1")
  }

  /// The descriptors that have something to read, once there are any or a deadline has come.
  private func wait() throws(SystemFault) -> [Int32] {
    let deadline = clients.reduce(watchdog) { min($0, $1.deadline) }
    // Rounded up: a deadline is met late by a millisecond, never early in a busy loop. What must be
    // exact, the gate, is the kernel's.
    let span = deadline.since(BootClock.now()) + .nanoseconds(999_999)
    let timeout = deadline == .distantFuture ? -1 : Int32(clamping: span.milliseconds)
    return try waiting.next(within: timeout)
  }

  private func admit() throws {
    guard let (socket, who) = listener.accept() else { return }
    guard who.user == 0 || who.user == user else {
      say(
        """
        rejected a connection from process \(who.process) of user \(who.user): only root and \
        the user in --uid may connect
        """)
      _ = socket.send(
        GuardReply.unusable(
          "user \(who.user) is not allowed to use this vipguard; see its --uid option"
        ).bytes)
      return
    }
    guard clients.allSatisfy({ $0.peer.process == who.process }) else {
      let words = "vipguard already serves another kvnode; each node needs its own vipguard"
      _ = socket.send(GuardReply.unusable(words).bytes)
      return
    }
    let machine = LinuxMachine(isHonest: isHonest, heirs: heirs, gates: gates)
    let client = ServedClient(socket, who, machine: machine, memory: memory, isConfined: false)
    clients.append(client)
    try waitFor(client)
  }

  private func serve(_ client: ServedClient) throws {
    for _ in 0..<Limits.eventsOfTurn {
      guard isServed(client) else { return }
      switch client.socket.receive(into: &buffer) {
      case .nothing: return
      case .ended:
        if client.keeper.client != nil { say("\(client.name)kvnode has disconnected") }
        return try hangUp(client, isDead: true)
      case .packet(let packet, let sockets):
        client.machine.received(sockets)
        let request: GuardRequest
        do {
          request = try GuardRequest(packet: packet)
        } catch {
          return try answer(
            [
              .unusable(
                """
                invalid message from kvnode: \(error); check that vipguard and kvnode are the same \
                version
                """)
            ], client)
        }
        if let reason = obstacle(to: request, of: client) {
          return try answer([.unusable(reason)], client)
        }
        try answer(client.keeper.receive(request), client)
      }
    }
  }

  private func isServed(_ client: ServedClient) -> Bool { clients.contains { $0 === client } }

  /// Why a request is refused whatever the host could do; nil: it is not.
  private func obstacle(to request: GuardRequest, of client: ServedClient) -> String? {
    if case .forward(let forwarding?) = request {
      let family = client.keeper.client?.hello.places[0].address.family
      let outside = forwarding.targets.first { target in
        target.address.family != family || !networks.contains { $0.contains(target.address) }
      }
      guard client.isConfined else {
        return "load balancing is supported only for service addresses"
      }
      return outside.map { "the backend \($0.address) is outside vipguard's --networks" }
    }
    guard let hello = request.hello, client.keeper.client == nil else { return nil }
    let others = clients.compactMap { $0 === client ? nil : $0.keeper.client?.hello }
    for place in hello.places
    where others.contains(where: { $0.places.contains { $0.address == place.address } }) {
      return
        "vipguard already manages \(place.address) for another client; check for a second kvnode"
    }
    guard case .serve = request else {
      let isFirst = clients.allSatisfy { $0 === client || $0.isConfined }
      return isFirst
        ? nil : "vipguard already serves another kvnode; each node needs its own vipguard"
    }
    client.isConfined = true
    for place in hello.places where !networks.contains(where: { $0.contains(place.address) }) {
      return networks.isEmpty
        ? "vipguard is not configured for service addresses; start it with --networks"
        : "\(place.address) is outside the networks that vipguard may manage (--networks)"
    }
    return nil
  }

  private func answer(_ replies: [GuardReply], _ client: ServedClient) throws {
    for reply in replies {
      tell(reply, client)
      guard isServed(client) else { return }
      var isGone = !client.socket.send(reply.bytes)
      if case .unusable = reply { isGone = true }
      // One that reads nothing any more is frozen, and holds nothing for longer than its lease.
      if isGone { return try hangUp(client) }
    }
  }

  private func hangUp(_ client: ServedClient, isDead: Bool = false) throws {
    clients.removeAll { $0 === client }
    for descriptor in client.awaited { waiting.remove(descriptor) }
    client.awaited = []
    try client.keeper.clientGone(isDead: isDead)
    if clients.isEmpty { heirs.sockets = [] }
  }

  private func tell(_ reply: GuardReply, _ client: ServedClient) {
    let name = client.name
    switch reply {
    case .ready(let standings):
      if name.isEmpty { say("serving process \(client.peer.process) of user \(client.peer.user)") }
      for standing in standings {
        guard case .lifetimeOnly(let reason) = standing.tier else { continue }
        say("\(name)no nftables fence, relying on address expiry only: \(reason)")
      }
    case .unusable(let reason): sayOnce(name + reason)
    case .claimed(let term): say("\(name)holds the address in term \(term.number)")
    case .refused(let term, let why):
      sayOnce("\(name)rejected kvnode's claim of the address in term \(term.number): \(why)")
    case .released(let term): say("\(name)released the address held in term \(term.number)")
    case .lost(let term, let loss):
      say("\(name)lost the address held in term \(term.number): \(loss)")
    case .announced, .detected: break
    case .carrier(let isThere): say(name + (isThere ? "the link is up" : "the link is down"))
    case .conflict(let address, let stranger):
      sayOnce("address conflict: \(stranger) claims \(address); remove the address from that host")
    }
  }

  /// A node whose address is taken, or whose interface is missing, asks every few seconds: a
  /// minute's answers are one line.
  private func sayOnce(_ line: String) {
    let now = BootClock.now()
    repeated = repeated.filter { now < $0.value + Limits.silenceAboutTheSame }
    guard repeated[line] == nil else { return }
    repeated[line] = now
    say(line)
  }
}
