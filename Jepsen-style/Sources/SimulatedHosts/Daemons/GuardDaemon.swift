internal import Determinism
internal import GuardCore
internal import GuardProtocol

/// The vipguard service of one host: the production `GuardReconciler`, restarted when it exits.
final class GuardDaemon {
  private struct Run {
    let process: SimulatedProcess
    let network: SimulatedHostNetwork
    let reconciler: GuardReconciler<SimulatedHostNetwork>
  }

  var onReleaseNotice: ([UInt8]) -> Void = { _ in }
  private let kernel: SimulatedKernel
  private let segment: SimulatedSegment
  private let settings: GuardSettings
  private var run: Run?
  private var sockets = SortedMap<GuardSocketID, (socket: GuardSocket, client: Int32)>()
  /// Connections in the listen queue, whose clients must also see the process exit.
  private var unaccepted: [GuardSocket] = []
  private var lastSocket = 0
  private var isPowered = false

  init(_ kernel: SimulatedKernel, on segment: SimulatedSegment, settings: GuardSettings) {
    (self.kernel, self.segment, self.settings) = (kernel, segment, settings)
    kernel.onEvent = { [unowned self] in deliver($0) }
  }

  var process: SimulatedProcess? { run?.process }
  var isRunning: Bool { run?.process.isRunning == true }
  var frozenSince: Instant? { process?.frozenSince }

  func boot() {
    guard !isPowered else { return }
    isPowered = true
    start()
  }

  func losePower() {
    isPowered = false
    kill()
  }

  func start() {
    guard isPowered, run == nil else { return }
    let network = SimulatedHostNetwork(kernel, on: segment)
    let reconciler = GuardReconciler(kernel: network, settings: settings) { [unowned self] in
      perform($0)
    }
    run = Run(
      process: SimulatedProcess("vipguard", kernel.context), network: network,
      reconciler: reconciler)
    step { try $0.tick() }
  }

  /// SIGKILL. The addresses and rules stay in the kernel.
  func kill() {
    guard let process = run.take()?.process else { return }
    kernel.context.note("vipguard exits")
    process.exit()
    for socket in sockets.values.map(\.socket) + unaccepted { socket.reply(nil) }
    (sockets, unaccepted) = (SortedMap(), [])
  }

  func restart(gracefully: Bool) {
    if gracefully, isRunning { try? run?.reconciler.shutDown() }
    kill()
    kernel.context.schedule(at: kernel.context.now + Limits.guardRestart) { self.start() }
  }

  func accept(_ socket: GuardSocket, from client: Int32) {
    guard let process else { return socket.reply(nil) }
    lastSocket += 1
    let id = lastSocket
    unaccepted.append(socket)
    process.run { [unowned self] in
      // The daemon reads the end of an earlier kvnode's sockets before it accepts another.
      for (old, peer) in sockets where peer.client != client { read(nil, from: old) }
      guard process.isAlive else { return }
      sockets[id] = (unaccepted.removeFirst(), client)
      step { $0.connect(id, process: client, user: settings.user) }
    }
    socket.accept(by: process) { [unowned self] in read($0, from: id) }
  }

  private func read(_ packet: GuardPacket<GuardRequest>?, from id: GuardSocketID) {
    guard sockets[id] != nil else { return }
    if let packet { return step { try $0.receive(packet, from: id) } }
    sockets[id] = nil
    step { try $0.disconnect(id, isDead: true) }
  }

  private func deliver(_ event: HostNetworkEvent) {
    switch event {
    case .claimed(let address, _), .answered(let address, _):
      guard run?.network.isListening(for: address) == true else { return }
    case .changed, .clockStepped, .probed, .heartbeat: break
    }
    process?.schedule(within: Limits.socketDelay) { [unowned self] in step { $0.handle(event) } }
  }

  private func step(_ call: (GuardReconciler<SimulatedHostNetwork>) throws -> Void) {
    guard let run else { return }
    do { try call(run.reconciler) } catch { return restart(gracefully: false) }
    run.process.wake(at: run.reconciler.nextDeadline) { [unowned self] in step { try $0.tick() } }
  }

  private func perform(_ output: GuardOutput) {
    switch output {
    case .send(let packet, let id): sockets[id]?.socket.reply(packet)
    case .close(let id, _): sockets.remove(id)?.socket.reply(nil)
    case .sendReleaseNotice(let bytes): onReleaseNotice(bytes)
    case .log(let line): kernel.context.note("vipguard: \(line)")
    }
  }
}
