import Determinism
import GuardProtocol
import Logging
import NIOCore
import NetworkTypes
import NodeRuntime
import PeerProtocol
import PeerSockets
import RaftTypes
import VirtualIP

/// Holds an address on this host through the guard: the cluster's virtual IP, or a service address.
/// It runs on the node's event loop, and never waits there.
///
/// It reconnects for as long as the guard is missing, or cannot do what is configured. A hold is
/// named by a `Term`; for a service address that is the number of the hold.
final class AddressHost {
  enum Event {
    /// The guard has said what it can enforce.
    case ready([GuardStanding])
    /// `obstacle` may be different.
    case changed
    case claimed(Term)
    case refused(Term, AddressRefusal)
    /// - Parameter term: nil if it concerns no current hold.
    case lost(_ term: Term?, AddressLoss)
    case released(Term)
    /// Conflict detection has ended: this host uses the address, or none does.
    case detected(HardwareAddress?)
    /// The guard is gone, and with it the hold or the pending claim, if any.
    case disconnected(held: Term?, claiming: Term?)
  }

  /// The first message to the guard; or why there is none to send.
  var greeting: () -> Result<GuardRequest, GuardLink.Fault> = { .failure(.init(description: "")) }
  var onEvent: (Event) -> Void = { _ in }
  /// The connections on which the guard tells the peers that this process is gone.
  var heirs = Heirs() { didSet { leaveWill() } }
  /// False while the end of the address is not the end of the hold.
  var leavesWill = true { didSet { leaveWill() } }

  /// Nil until the guard has answered.
  private(set) var standings: [GuardStanding]?
  private(set) var hasCarrier = true
  private(set) var held: Term?
  /// Nothing that this node has requested can be in force after this instant.
  private(set) var leaseEnd: Instant?
  private(set) var announced: Instant?
  private(set) var conflicts: UInt64 = 0
  private(set) var lastConflict: (host: HardwareAddress, at: Instant)?

  private let path: String
  private let will: (Term) -> PeerFrame
  private let loop: any EventLoop
  private let log: Logger
  private var link: GuardLink?
  private var failure = "vipguard has not responded yet"
  /// The guard's own explanation says more than the closed connection that follows it.
  private var isRejected = false
  private var claiming: Term?
  private var releasing: (term: Term, done: EventLoopPromise<Void>, timer: Scheduled<Void>)?
  private var backOff = BackOff(from: .milliseconds(50), to: .seconds(2))
  private var dice = Dice(seed: .random(in: .min ... .max))
  private var reconnection: Scheduled<Void>?
  private var isStopped = false

  /// - Parameter will: what tells the peers that a hold has ended, so that they need not wait for
  ///   its lease to expire.
  init(
    guardSocket path: String, on loop: any EventLoop, log: Logger,
    will: @escaping (Term) -> PeerFrame
  ) {
    (self.path, self.loop, self.log, self.will) = (path, loop, log, will)
  }

  /// Why the guard cannot be used.
  var obstacle: String? { standings == nil ? failure : nil }

  // MARK: Connection

  func connect() {
    guard !isStopped else { return }
    do throws(GuardLink.Fault) {
      let greeting = try greeting().get()
      link = try GuardLink(
        to: path, on: loop, heard: { [weak self] in self?.receive($0) },
        ended: { [weak self] in self?.disconnect($0) })
      if !send(greeting) { disconnect("vipguard is not accepting messages") }
    } catch {
      isRejected = false
      disconnect(error.description)
    }
  }

  /// Closes the connection, so that the guard releases everything, and connects again later.
  func disconnect(_ reason: String) {
    link.take()?.hangUp()
    if !isRejected { failure = reason }
    standings = nil
    reconnection?.cancel()
    if !isStopped {
      reconnection = loop.schedule(after: backOff.next(&dice)) { [weak self] in self?.connect() }
    }
    onEvent(.disconnected(held: held.take(), claiming: claiming.take()))
  }

  func stop() {
    isStopped = true
    reconnection?.cancel()
    link.take()?.hangUp()
    endRelease()
  }

  @discardableResult
  func send(_ request: GuardRequest) -> Bool { link?.send(request) ?? false }

  // MARK: Holding

  /// - Returns: the refusal, if it is known at once; otherwise an event follows.
  func claim(_ term: Term, until: Instant) -> AddressRefusal? {
    if let obstacle { return .unavailable(obstacle) }
    leaseEnd = max(leaseEnd ?? until, until)
    claiming = term
    leaveWill()
    guard !send(.claim(term, until: until)) else { return nil }
    claiming = nil
    return .unavailable(
      "vipguard is not accepting messages; check whether the process is stopped or hung")
  }

  func renew(_ term: Term, until: Instant) {
    guard held == term || claiming == term else { return }
    leaseEnd = max(leaseEnd ?? until, until)
    // If it cannot be sent, the lease expires on both sides.
    send(.renew(term, until: until))
  }

  /// The hold, or the claim that is pending.
  var term: Term? { held ?? claiming }

  /// Whatever the guard still says of a pending claim is ignored.
  /// - Returns: completes when the guard has confirmed the release, or every lease has expired; nil
  ///   if there was nothing to release.
  @discardableResult
  func release(_ term: Term) -> EventLoopFuture<Void>? {
    (held, claiming) = (nil, nil)
    send(.release(term))
    guard let end = leaseEnd.take() else { return releasing?.done.futureResult }
    let done = releasing?.done ?? loop.makePromise()
    releasing?.timer.cancel()
    let left = end.since(BootClock.now())
    let timer = loop.schedule(after: left) { [weak self] in
      if left > .zero {
        self?.log.warning(
          """
          vipguard did not confirm the release of the address before its lease expired; \
          check whether vipguard is stopped or hung
          """)
      }
      self?.endRelease()
    }
    releasing = (term, done, timer)
    return done.futureResult
  }

  private func endRelease() {
    guard let release = releasing.take() else { return }
    release.timer.cancel()
    release.done.succeed()
  }

  private func leaveWill() {
    guard leavesWill, let term else { return }
    // If it cannot be sent, a successor has to wait for the lease to expire.
    let sockets = heirs.sockets().prefix(GuardProtocol.Limits.willSockets)
    _ = link?.send(.lastWill(heirs.word(will(term))), passing: Array(sockets))
  }

  // MARK: The guard's messages

  private func receive(_ reply: GuardReply) {
    switch reply {
    case .ready(let standings):
      (self.standings, isRejected, hasCarrier) = (standings, false, true)
      backOff.reset()
      onEvent(.ready(standings))
    case .unusable(let reason):
      (standings, failure, isRejected) = (nil, reason, true)
      backOff.slowDown()
      onEvent(.changed)
    case .claimed(let term):
      guard claiming == term else { return }
      held = claiming.take()
      onEvent(.claimed(term))
    case .refused(let term, let refusal):
      guard claiming == term else { return }
      (claiming, leaseEnd) = (nil, nil)
      onEvent(.refused(term, AddressRefusal(refusal)))
    case .released(let term):
      if releasing?.term == term { endRelease() }
      onEvent(.released(term))
    case .lost(let term, let loss):
      guard self.term == term else { return onEvent(.lost(nil, AddressLoss(loss))) }
      (held, claiming, leaseEnd) = (nil, nil, nil)
      onEvent(.lost(term, AddressLoss(loss)))
    case .detected(let user): onEvent(.detected(user))
    case .announced(_, let at): announced = at
    case .carrier(let isUp):
      hasCarrier = isUp
      onEvent(.changed)
    case .conflict(let address, let host):
      conflicts += 1
      lastConflict = (host, BootClock.now())
      log.error("another host, \(host), claims \(address): remove the address from that host")
    }
  }
}

extension AddressRefusal {
  fileprivate init(_ refusal: GuardRefusal) {
    self =
      switch refusal {
      case .staleTerm, .late: .busy
      case .conflict(let host): .conflict(host)
      case .unavailable(let reason): .unavailable(reason)
      }
  }
}

extension AddressLoss {
  fileprivate init(_ loss: GuardLoss) {
    self =
      switch loss {
      case .carrier: .carrier
      case .deleted: .deleted
      case .expired: .expired
      }
  }
}
