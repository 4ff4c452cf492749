import CProcess
import Determinism
import Glibc
import GuardCore
import GuardProtocol
import LinuxNetwork
internal import ProcessSupport

/// vipguard's single-threaded event loop. It connects `GuardReconciler` to kvnode's sockets, the
/// kernel's events and the clock. A socket's ID is its descriptor.
final class GuardEventLoop {
  private let listener: SeqPacketSocket
  private let signals: Int32
  private let settings: GuardSettings
  private let network: LinuxHostNetwork
  private let epoll: EpollSet
  private lazy var reconciler = GuardReconciler(kernel: network, settings: settings) {
    [unowned self] in perform($0)
  }
  private var connections: [GuardSocketID: KVNodeConnection] = [:]
  /// The connections with unsent replies.
  private var congested: Set<GuardSocketID> = []
  private var peers = ReleaseNoticePeerSockets()
  private var buffer = [UInt8](repeating: 0, count: GuardProtocol.Limits.packetBytes)
  private let watchdogPeriod = TimeSpan.microseconds(process_watchdog_period())
  private var watchdog: Instant

  /// - Parameter signals: a signalfd(2) descriptor. Any signal received on it ends the loop.
  init(_ listener: SeqPacketSocket, signals: Int32, pins: PinDirectory, settings: GuardSettings)
    throws
  {
    (self.listener, self.signals, self.settings) = (listener, signals, settings)
    network = try LinuxHostNetwork(networks: settings.networks)
    network.pins = pins
    epoll = try EpollSet()
    watchdog = watchdogPeriod == .zero ? .distantFuture : BootClock.now()
    for descriptor in [signals, listener.descriptor] + network.descriptors {
      try epoll.add(descriptor)
    }
  }

  /// Serves kvnode until a termination signal arrives, and then releases all addresses.
  func run() throws {
    while true {
      notifyWatchdog()
      // A deadline is acted on only after a poll that began when it was due, because a renewal or a
      // probe response may be waiting.
      let isDue = reconciler.nextDeadline <= BootClock.now()
      let readable = try wait(until: reconciler.nextDeadline)
      if readable.contains(signals) { return try shutDown() }
      if network.descriptors.contains(where: readable.contains) { readNetworkEvents() }
      try serve(readable.map(GuardSocketID.init))
      if isDue {
        if !readable.isEmpty { readNetworkEvents() }
        try reconciler.tick()
      }
      try retryUnsentReplies()
      if connections.isEmpty { peers.sockets = [] }
      if readable.contains(listener.descriptor) { try accept() }
    }
  }

  /// Releases all addresses, then keeps relaying the SYNs of a recent handover to the new holder.
  /// During a host shutdown, vipguard is stopped right after kvnode has handed its addresses over.
  private func shutDown() throws {
    try reconciler.shutDown()
    for descriptor in [signals, listener.descriptor] { epoll.remove(descriptor) }
    readNetworkEvents()
    while let deadline = reconciler.finishRelay() {
      notifyWatchdog()
      _ = try wait(until: deadline)
      readNetworkEvents()
    }
  }

  private func readNetworkEvents() {
    for event in network.events() { reconciler.handle(event) }
  }

  private func notifyWatchdog() {
    guard BootClock.now() >= watchdog else { return }
    watchdog = BootClock.now() + watchdogPeriod
    _ = process_notify("WATCHDOG=1")
  }

  private func wait(until deadline: Instant) throws(SystemError) -> [Int32] {
    let now = BootClock.now()
    let retry = congested.isEmpty ? .distantFuture : now + Limits.sendRetry
    // Round up to whole milliseconds to avoid a busy loop just before the deadline. Waking slightly
    // late is safe, because the kernel closes a fence on time.
    let span = min(watchdog, retry, deadline).since(now) + .nanoseconds(999_999)
    return try epoll.next(within: Int32(clamping: span.milliseconds))
  }

  private func accept() throws {
    guard let (socket, peer) = listener.accept() else { return }
    try epoll.add(socket.descriptor)
    connections[GuardSocketID(socket.descriptor)] = KVNodeConnection(socket)
    reconciler.connect(GuardSocketID(socket.descriptor), process: peer.process, user: peer.user)
  }

  /// Reads kvnode's requests. The socket that renews the VIP's short lease is read first, and again
  /// after each time slice spent on the other sockets.
  private func serve(_ readable: [GuardSocketID]) throws {
    let vip = reconciler.vipSocket
    if let vip, readable.contains(vip) { try drain(vip) {} }
    var sliceEnd = BootClock.now() + Limits.socketTimeSlice
    for socket in readable where socket != vip {
      try drain(socket) {
        guard let vip, BootClock.now() >= sliceEnd else { return }
        try drain(vip) {}
        sliceEnd = BootClock.now() + Limits.socketTimeSlice
      }
    }
  }

  private func drain(_ socket: GuardSocketID, afterEach: () throws -> Void) throws {
    for _ in 0..<Limits.eventsPerIteration {
      switch connections[socket]?.socket.receive(into: &buffer) {
      case nil, .wouldBlock: return
      case .closed:
        remove(socket)
        // If kvnode has died, release the VIP first.
        if let vip = reconciler.vipSocket { try drain(vip) {} }
        try reconciler.disconnect(socket, isDead: true)
      case .packet(let bytes, let passed): try deliver(bytes, passing: passed, from: socket)
      }
      try afterEach()
    }
  }

  private func deliver(
    _ bytes: ArraySlice<UInt8>, passing passed: [ReceivedSocketDescriptor],
    from socket: GuardSocketID
  ) throws {
    let packet: GuardPacket<GuardRequest>
    do { packet = try GuardPacket(decoding: bytes) } catch {
      return try reconciler.reject(
        socket,
        because: "invalid message from kvnode: \(error); check that vipguard and kvnode are the "
          + "same version")
    }
    if packet.hasReleaseNotice { peers.sockets = passed }
    try reconciler.receive(packet, from: socket)
  }

  private func perform(_ output: GuardOutput) {
    switch output {
    case .send(let packet, let socket):
      guard let connection = connections[socket] else { return }
      for bytes in packet.encoded { connection.send(bytes) }
      if connection.unsentBytes > 0 { congested.insert(socket) }
    case .close(let socket, let rejection):
      if let rejection { connections[socket]?.send(GuardReply.unusable(rejection).bytes) }
      remove(socket)
    case .sendReleaseNotice(let bytes): peers.broadcast(bytes)
    case .log(let line): logLine(line)
    }
  }

  private func retryUnsentReplies() throws {
    for socket in congested {
      guard let connection = connections[socket] else { continue }
      connection.flush()
      if connection.unsentBytes == 0 { congested.remove(socket) }
      guard connection.unsentBytes * congested.count > Limits.unsentBytes else { continue }
      logLine("disconnected kvnode, which does not read its replies; check whether it is hung")
      try reconciler.disconnect(socket, isDead: false)
      remove(socket)
    }
  }

  private func remove(_ socket: GuardSocketID) {
    guard let connection = connections[socket] else { return }
    epoll.remove(connection.socket.descriptor)
    connections[socket] = nil
    congested.remove(socket)
  }
}

extension GuardPacket<GuardRequest> {
  fileprivate var hasReleaseNotice: Bool {
    envelopes.contains { if case .releaseNotice = $0.message { true } else { false } }
  }
}
