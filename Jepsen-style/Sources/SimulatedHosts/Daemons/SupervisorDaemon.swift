internal import Determinism
internal import GuardProtocol
internal import UnitSupervision

/// The socket-activated service that runs the production `UnitSupervisor` for one connection.
final class SupervisorDaemon: UnitHost {
  private let unit: String
  private let systemd: SimulatedSystemd
  private let context: HostContext
  private var supervisor: UnitSupervisor
  /// Both outlast the process, until systemd has run the kill script.
  private var socket: GuardSocket?
  private(set) var process: SimulatedProcess?
  private var channel: UInt32 = 0
  private var watchdogDeadline = Instant.distantFuture

  init(unit: String, _ systemd: SimulatedSystemd, _ context: HostContext) {
    (self.unit, self.systemd, self.context) = (unit, systemd, context)
    supervisor = UnitSupervisor(unit: unit)
  }

  var isRunning: Bool { process?.isRunning == true }

  func accept(_ socket: GuardSocket) {
    guard self.socket == nil else { return socket.reply(nil) }
    let process = SimulatedProcess("the supervisor", context)
    (self.socket, self.process, supervisor) = (socket, process, UnitSupervisor(unit: unit))
    socket.accept(by: process) { [unowned self] in read($0) }
    watchdogDeadline = context.now + supervisor.watchdogTimeout(at: context.now)
    process.freeze()
    systemd.process.schedule(within: Limits.systemctlDelay) { process.thaw() }
  }

  func kill() {
    guard let process, process.isAlive else { return }
    context.note("the supervisor exits")
    process.exit()
    systemd.runKillScript { [unowned self] in
      socket.take()?.reply(nil)
      self.process = nil
    }
  }

  /// Freezes the process, which the watchdog kills unless it is thawed in time.
  func hang() {
    guard let process, process.isRunning else { return }
    process.freeze()
    let since = process.frozenSince
    let lateness = context.random.span(from: .zero, to: Limits.timerAccuracy)
    systemd.process.schedule(at: watchdogDeadline + lateness) { [unowned self] in
      if process.isAlive, process.frozenSince == since { kill() }
    }
  }

  func losePower() {
    process.take()?.exit()
    socket = nil
  }

  private func read(_ packet: GuardPacket<GuardRequest>?) {
    var host = self
    if let envelopes = packet?.envelopes {
      for envelope in envelopes {
        channel = envelope.channel
        supervisor.receive(envelope.message, on: &host, at: context.now)
      }
    } else {
      supervisor.receive(.close, on: &host, at: context.now)
    }
    step()
  }

  private func step() {
    var host = self
    let replies = supervisor.step(on: &host, at: context.now)
    if !replies.isEmpty { socket?.reply(GuardPacket(replies.map { .init($0, on: channel) })) }
    guard !supervisor.isFinished else { return kill() }
    watchdogDeadline = context.now + supervisor.watchdogTimeout(at: context.now)
    process?.wake(at: supervisor.nextStep) { [unowned self] in step() }
  }

  // MARK: UnitHost

  func submit(_ request: SystemdRequest) {
    guard let process else { return }
    systemd.submit(request, from: process) { [unowned self] snapshot in
      supervisor.complete(snapshot, at: context.now)
      step()
    }
  }

  func setPermit(_ isPermitted: Bool) -> String? {
    systemd.isPermitted = isPermitted
    return nil
  }

  func storedPin() -> StoredUnitPin { systemd.pin.map(StoredUnitPin.present) ?? .absent }

  func storePin(_ record: PinRecord?) -> String? {
    systemd.pin = record
    return nil
  }

  func processes(of unit: UnitStatus) -> [Int32]? {
    systemd.units.first { $0.status.name == unit.name }?.processes(at: context.now).map(\.id)
  }

  func kill(_ unit: UnitStatus) {
    systemd.update { if $0.status.name == unit.name { $0.kill(at: context.now) } }
  }

  func log(_ line: String) { context.note("supervisor: \(line)") }
}
