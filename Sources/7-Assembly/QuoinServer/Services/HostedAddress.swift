import ClientProtocol
import Determinism
import GuardProtocol
import LinuxNetwork
import Logging
import NIOCore
import NetworkTypes
import NodeRuntime
import PeerProtocol
import RaftTypes
import Replica
import VirtualIP
import WriteAheadLog

/// One service address on this host: an `AddressHost`, a health check and the operator's hooks.
final class HostedAddress {
  let host: AddressHost
  /// Called once when it is retired and nothing of it is left.
  var ended: () -> Void = {}

  private var service: ServiceAddress
  private let setting: ServiceHost.Setting
  private let offer: (ReplicaInput) -> Void
  private let hooks: HookRunner
  private var checker: HealthChecker?
  /// Why the guard refused a claim; until the task runs, this node does not offer itself.
  private var refusal: (reason: String, task: Scheduled<Void>)?
  private var hold = HostHold()
  private var isRetired = false

  init(
    _ service: ServiceAddress, _ setting: ServiceHost.Setting,
    offer: @escaping (ReplicaInput) -> Void
  ) {
    (self.service, self.setting, self.offer) = (service, setting, offer)
    hooks = HookRunner(on: setting.loop, log: setting.log)
    host = AddressHost(guardSocket: setting.guardSocket, on: setting.loop, log: setting.log) {
      .holdReleased($0.number)
    }
    host.onEvent = { [weak self] in self?.handle($0) }
    host.greeting = { Self.greeting(service, setting) }
  }

  func start() {
    startChecking()
    host.connect()
  }

  /// The operator has changed it.
  func define(_ new: ServiceAddress) {
    isRetired = false
    let old = service
    service = new
    host.greeting = { [setting] in Self.greeting(new, setting) }
    if new.check != old.check {
      startChecking()
      reportHealth()
    }
    if new.interface != old.interface { host.disconnect("the interface has changed") }
  }

  /// It was removed from the table, and ends once it has been released.
  func retire() {
    isRetired = true
    endIfRetired()
  }

  func stop() {
    checker?.stop()
    refusal?.task.cancel()
    host.stop()
  }

  func perform(_ action: ServiceAction) {
    switch action {
    case .claim(let number, let until):
      hold.ask(for: number)
      if host.claim(Term(number), until: until) != nil { endHold(.refused(number)) }
    case .renew(let number, let until): host.renew(Term(number), until: until)
    // Only the guard's confirmation counts here: the replica keeps its own clock for the rest.
    case .release(let number): host.release(Term(number))
    }
  }

  private static func greeting(
    _ service: ServiceAddress, _ setting: ServiceHost.Setting
  ) -> Result<GuardRequest, GuardLink.Fault> {
    let address = service.address
    guard setting.networks.contains(where: { $0.contains(address) }) else {
      return .failure(.init(description: "\(address) is in none of this host's addresses.networks"))
    }
    guard let interface = service.interface ?? HostInterface.reaching(address) else {
      return .failure(
        .init(description: "no interface of this host is in the network of \(address)"))
    }
    let hello = GuardHello(
      cluster: setting.identity.cluster, node: setting.identity.node,
      places: [.init(address: address, interface: interface)], lifetimeSeconds: setting.lifetime,
      port: setting.port)
    return .success(.serve(hello))
  }

  private func handle(_ event: AddressHost.Event) {
    switch event {
    case .ready(let standings):
      if standings.contains(where: { $0.tier != .gate }) {
        offer(.serviceSlack(.seconds(UInt64(setting.lifetime)) + .milliseconds(1300)))
      }
      reportHealth()
    case .changed: reportHealth()
    case .claimed(let term):
      setting.log.notice("holds \(service.address) (\(service.name))")
      if let hook = hold.claimed(term.number) { run(hook) }
      offer(.service(service.address, .claimed(term.number)))
    case .refused(let term, let refusal):
      if refusal != .busy { standAside(because: refusal.sentence) }
      endHold(.refused(term.number))
    case .lost(let term, let loss):
      guard let term else { return }
      setting.log.error("lost \(service.address): \(loss)")
      endHold(.refused(term.number))
    case .released(let term): endHold(.released(term.number))
    case .disconnected:
      if hold.number != nil { endHold(.guardGone) }
      reportHealth()
    }
  }

  private func endHold(_ event: ServiceEvent) {
    if let hook = hold.ended() {
      setting.log.notice("has let go of \(service.address) (\(service.name))")
      run(hook)
    }
    offer(.service(service.address, event))
    endIfRetired()
  }

  private func endIfRetired() {
    guard isRetired, hold.number == nil else { return }
    stop()
    ended()
  }

  private func run(_ verb: HostHold.Hook) {
    guard let hook = service.hook else { return }
    guard let programs = setting.programs else {
      return setting.log.error("hook: this host has no addresses.programs, where \(hook) would be")
    }
    hooks.run(["\(programs)/\(hook)", verb.rawValue, "\(service.address)", service.name])
  }

  // MARK: Health

  private func startChecking() {
    checker?.stop()
    checker = service.check.map { check in
      HealthChecker(check, programs: setting.programs, on: setting.loop) { [weak self] in
        self?.reportHealth()
      }
    }
    checker?.start()
  }

  /// Another host may be able to do what this one cannot; it offers itself again after a while.
  private func standAside(because reason: String) {
    refusal?.task.cancel()
    let task = setting.loop.schedule(after: .seconds(10)) { [weak self] in
      self?.refusal = nil
      self?.reportHealth()
    }
    refusal = (reason, task)
    reportHealth()
  }

  /// Tells the leader, through the replica, whether this node could hold the address.
  private func reportHealth() {
    let obstacle = host.obstacle ?? (host.hasCarrier ? refusal?.reason : "the link is down")
    let health =
      obstacle.map { ServiceHealth(.unable, $0) } ?? checker?.verdict.health
      ?? ServiceHealth(.healthy)
    offer(.service(service.address, .health(health)))
  }
}
