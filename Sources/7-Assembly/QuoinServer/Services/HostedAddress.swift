import BinaryCodec
import ClientProtocol
import Determinism
import GuardProtocol
import LinuxNetwork
import Logging
import NIOCore
import NetworkTypes
import PeerProtocol
import PeerSockets
import RaftTypes
import VirtualIP
import WriteAheadLog

/// One service address on this host: its guard, its check, and what became of it. On the node's
/// event loop.
final class HostedAddress {
  private(set) var service: ServiceAddress
  private let setting: ServiceHost.Setting
  private let tell: (ServiceEvent) -> Void
  var tellSlack: (TimeSpan) -> Void = { _ in }
  /// Called once when it is retired and nothing of it is left.
  var ended: () -> Void = {}
  /// The connections on which the guard speaks for this node when that cannot.
  var heirs = Heirs()

  private var checker: HealthChecker?
  private let hooks: HookRunner
  private var link: GuardLink?
  private var isReady = false
  private var hasCarrier = true
  private var complaint = "the guard was not asked yet"
  /// The guard refused a claim: why, and until when this node does not offer itself.
  private var refusal: (reason: String, task: Scheduled<Void>)?
  private var pause = BackOff(from: .milliseconds(50), to: .seconds(2))
  private var dice = Dice(seed: UInt64.random(in: .min ... .max))
  private var redial: Scheduled<Void>?
  private var hold = HostHold()
  private var isRetired = false
  private var isStopped = false

  init(
    _ service: ServiceAddress, _ setting: ServiceHost.Setting,
    tell: @escaping (ServiceEvent) -> Void
  ) {
    self.service = service
    self.setting = setting
    self.tell = tell
    hooks = HookRunner(on: setting.loop, log: setting.log)
  }

  func start() {
    watch()
    connect()
  }

  private func watch() {
    checker?.stop()
    checker = service.check.map { check in
      HealthChecker(check, programs: setting.programs, on: setting.loop) { [weak self] in
        self?.survey()
      }
    }
    checker?.start()
  }

  /// The operator has changed it.
  func define(_ new: ServiceAddress) {
    isRetired = false
    guard new != service else { return }
    let isElsewhere = new.interface != service.interface
    let isCheckedAnew = new.check != service.check
    service = new
    if isCheckedAnew {
      watch()
      survey()
    }
    if isElsewhere { guardEnded("the interface has changed", redialing: true) }
  }

  /// It was removed from the table; it is let go of first.
  func retire() {
    isRetired = true
    leaveIfDone()
  }

  func stop() {
    isStopped = true
    checker?.stop()
    redial?.cancel()
    refusal?.task.cancel()
    link?.hangUp()
    link = nil
  }

  private func leaveIfDone() {
    guard isRetired, hold.number == nil else { return }
    stop()
    ended()
  }

  // MARK: The guard

  private func connect() {
    guard !isStopped else { return }
    guard setting.networks.contains(where: { $0.contains(service.address) }) else {
      return complain("\(service.address) is in none of this host's addresses.networks")
    }
    guard let interface = service.interface ?? HostInterface.reaching(service.address) else {
      return complain("no interface of this host is in the network of \(service.address)")
    }
    let hello = GuardHello(
      cluster: setting.identity.cluster, node: setting.identity.node,
      places: [.init(address: service.address, interface: interface)],
      lifetimeSeconds: setting.lifetime, port: setting.port)
    do throws(GuardLink.Fault) {
      let link = try GuardLink(
        to: setting.guardSocket, on: setting.loop, heard: { [weak self] in self?.hear($0) },
        ended: { [weak self] in self?.guardEnded($0, redialing: true) })
      self.link = link
      if !link.send(.serve(hello)) { guardEnded("the guard takes no message", redialing: true) }
    } catch {
      complain(error.description)
    }
  }

  private func complain(_ reason: String) {
    complaint = reason
    isReady = false
    survey()
    guard !isStopped else { return }
    let wait = pause.next(&dice)
    redial = setting.loop.assumeIsolated().scheduleTask(
      in: .nanoseconds(Int64(clamping: wait.nanoseconds))
    ) { [weak self] in self?.connect() }
  }

  private func guardEnded(_ reason: String, redialing: Bool) {
    link?.hangUp()
    link = nil
    if hold.number != nil {
      gone()
      tell(.guardGone)
    }
    // Its last message explains more than the closed connection.
    complain(isReady ? reason : complaint)
    leaveIfDone()
  }

  private func hear(_ reply: GuardReply) {
    switch reply {
    case .ready(let standings):
      isReady = true
      hasCarrier = true
      pause.reset()
      if standings.contains(where: { $0.tier != .gate }) {
        tellSlack(.seconds(UInt64(setting.lifetime)) + .milliseconds(1300))
      }
      survey()
    case .unusable(let reason):
      isReady = false
      complaint = reason
      pause.slowDown()
      survey()
    case .claimed(let number):
      guard hold.number == number.number else { return }
      setting.log.notice("holds \(service.address) (\(service.name))")
      if let hook = hold.claimed(number.number) { run(hook) }
      tell(.claimed(number.number))
    case .refused(let number, let reason):
      guard hold.number == number.number else { return }
      refused(AddressRefusal(reason))
      gone()
      tell(.refused(number.number))
    case .released(let number):
      gone()
      tell(.released(number.number))
      leaveIfDone()
    case .lost(let number, let loss):
      guard hold.number == number.number else { return }
      setting.log.error("lost \(service.address): \(loss)")
      gone()
      tell(.refused(number.number))
    case .carrier(let isThere):
      hasCarrier = isThere
      survey()
    case .conflict(let address, let stranger):
      setting.log.error("\(stranger) says that it has \(address): find it")
    case .announced: break
    }
  }

  private func gone() {
    guard let hook = hold.ended() else { return }
    setting.log.notice("has let go of \(service.address) (\(service.name))")
    run(hook)
  }

  private func run(_ verb: HostHold.Hook) {
    guard let hook = service.hook else { return }
    guard let programs = setting.programs else {
      return setting.log.error(
        "hook: this host has no addresses.programs, where \(hook) would be")
    }
    hooks.run("\(programs)/\(hook)", [verb.rawValue, "\(service.address)", service.name])
  }

  /// What this host cannot do now another may: it offers itself again after a while.
  private func refused(_ refusal: AddressRefusal) {
    if case .busy = refusal { return }
    self.refusal?.task.cancel()
    let task = setting.loop.assumeIsolated().scheduleTask(in: .seconds(10)) { [weak self] in
      self?.refusal = nil
      self?.survey()
    }
    self.refusal = (refusal.sentence, task)
    survey()
  }

  /// Tells the leader, by way of the replica, whether this node could hold the address.
  private func survey() {
    var obstacle = refusal?.reason
    if !hasCarrier { obstacle = "the link is down" }
    if !isReady { obstacle = complaint }
    if let obstacle { return tell(.health(ServiceHealth(.unable, obstacle))) }
    guard let checker else { return tell(.health(ServiceHealth(.healthy))) }
    tell(.health(checker.verdict.health))
  }

  // MARK: What the policy wants

  func perform(_ action: ServiceAction) {
    switch action {
    case .claim(let number, let until):
      hold.ask(for: number)
      leaveWill()
      guard let link, isReady, link.send(.claim(Term(number), until: until)) else {
        gone()
        return tell(.refused(number))
      }
    case .renew(let number, let until):
      // One that cannot be sent renews nothing; the sublease runs out on both sides.
      _ = link?.send(.renew(Term(number), until: until))
    case .release(let number):
      // The answer is the guard's; without one its end was told.
      _ = link?.send(.release(Term(number)))
    }
  }

  /// What the guard tells the peers when this process is gone, so that nobody need wait for the end
  /// of the sublease.
  func leaveWill() {
    guard let hold = hold.number else { return }
    _ = link?.send(
      .lastWill(heirs.word(.holdReleased(hold))),
      passing: Array(heirs.sockets().prefix(GuardProtocol.Limits.willSockets)))
  }
}
