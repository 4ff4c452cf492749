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

/// Holds the VIP or a service address on this host through vipguard. Runs on the node's event loop
/// and never blocks.
///
/// It keeps reconnecting while the guard is missing or rejects the configuration. A claim is
/// identified by a `Term`, which for a service address carries the assignment number.
final class GuardClient {
  enum Event {
    /// The guard accepted the handshake and reported its fencing tiers.
    case ready([GuardedAddressStatus])
    /// `problem` may have changed.
    case changed
    case claimed(Term)
    case refused(Term, AddressRejection)
    /// - Parameter term: nil if the loss does not concern the current claim.
    case lost(_ term: Term?, AddressLoss)
    case released(Term)
    /// Conflict detection finished, with the conflicting host's MAC address if there is one.
    case detected(HardwareAddress?)
    /// The connection to the guard closed, ending any held or pending claim.
    case disconnected(held: Term?, claiming: Term?)
  }

  /// Builds the first message to the guard.
  var handshake: () -> Result<GuardRequest, GuardConnection.ConnectionError> = {
    .failure(.init(description: ""))
  }
  var onEvent: (Event) -> Void = { _ in }
  var noticeRecipients = ReleaseNoticeRecipients() { didSet { registerReleaseNotice() } }
  /// False if the assignment can outlast the address, as with a managed unit.
  var sendsReleaseNotice = true { didSet { registerReleaseNotice() } }

  /// Nil until the guard has answered.
  private(set) var statuses: [GuardedAddressStatus]?
  private(set) var hasCarrier = true
  private(set) var held: Term?
  /// Nothing that this node has requested can be in force after this instant.
  private(set) var leaseEnd: Instant?
  private(set) var announced: Instant?
  private(set) var conflicts: UInt64 = 0
  private(set) var lastConflict: (host: HardwareAddress, at: Instant)?

  private let path: String
  private let releaseNotice: (Term) -> PeerFrame
  private let loop: any EventLoop
  private let log: Logger
  private var link: GuardConnection?
  private var failure = "vipguard has not responded yet"
  /// The guard's own explanation says more than the closed connection that follows it.
  private var isRejected = false
  private var claiming: Term?
  private var releasing: (term: Term, done: EventLoopPromise<Void>, timer: Scheduled<Void>)?
  private var backOff = ExponentialBackoff(from: .milliseconds(50), to: .seconds(2))
  private var random = SeededRandom(seed: .random(in: .min ... .max))
  private var reconnection: Scheduled<Void>?
  private var isStopped = false

  /// - Parameter releaseNotice: the frame that notifies peers of a release, so that they need not
  ///   wait for the lease to expire.
  init(
    guardSocket path: String, on loop: any EventLoop, log: Logger,
    releaseNotice: @escaping (Term) -> PeerFrame
  ) {
    (self.path, self.loop, self.log, self.releaseNotice) = (path, loop, log, releaseNotice)
  }

  /// Why the guard cannot be used.
  var problem: String? { statuses == nil ? failure : nil }

  // MARK: Connection

  func connect() {
    guard !isStopped else { return }
    do throws(GuardConnection.ConnectionError) {
      let handshake = try handshake().get()
      link = try GuardConnection(
        to: path, on: loop, onReply: { [weak self] in self?.receive($0) },
        onClose: { [weak self] in self?.disconnect($0) })
      if !send(handshake) { disconnect("vipguard is not accepting messages") }
    } catch {
      isRejected = false
      disconnect(error.description)
    }
  }

  /// Closes the connection, so that the guard releases everything, and connects again later.
  func disconnect(_ reason: String) {
    link.take()?.disconnect()
    if !isRejected { failure = reason }
    statuses = nil
    reconnection?.cancel()
    if !isStopped {
      reconnection = loop.schedule(after: backOff.next(&random)) { [weak self] in self?.connect() }
    }
    onEvent(.disconnected(held: held.take(), claiming: claiming.take()))
  }

  func stop() {
    isStopped = true
    reconnection?.cancel()
    link.take()?.disconnect()
    endRelease()
  }

  @discardableResult
  func send(_ request: GuardRequest) -> Bool { link?.send(request) ?? false }

  // MARK: Holding

  /// - Returns: the rejection if it is immediate; otherwise an event follows.
  func claim(_ term: Term, until: Instant) -> AddressRejection? {
    if let problem { return .unavailable(problem) }
    leaseEnd = max(leaseEnd ?? until, until)
    claiming = term
    registerReleaseNotice()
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

  /// The term of the held or pending claim.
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

  private func registerReleaseNotice() {
    guard sendsReleaseNotice, let term else { return }
    // If it cannot be sent, a successor has to wait for the lease to expire.
    let sockets = noticeRecipients.sockets().prefix(GuardProtocol.Limits.releaseNoticeSockets)
    _ = link?.send(
      .releaseNotice(noticeRecipients.encode(releaseNotice(term))), passing: Array(sockets))
  }

  // MARK: The guard's messages

  private func receive(_ reply: GuardReply) {
    switch reply {
    case .ready(let statuses):
      (self.statuses, isRejected, hasCarrier) = (statuses, false, true)
      backOff.reset()
      onEvent(.ready(statuses))
    case .unusable(let reason):
      (statuses, failure, isRejected) = (nil, reason, true)
      backOff.useMaxDelay()
      onEvent(.changed)
    case .claimed(let term):
      guard claiming == term else { return }
      held = claiming.take()
      onEvent(.claimed(term))
    case .refused(let term, let rejection):
      guard claiming == term else { return }
      (claiming, leaseEnd) = (nil, nil)
      onEvent(.refused(term, AddressRejection(rejection)))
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

extension AddressRejection {
  fileprivate init(_ rejection: GuardRejection) {
    self =
      switch rejection {
      case .staleTerm, .late: .busy
      case .conflict(let host): .conflict(host)
      case .unavailable(let reason): .unavailable(reason)
      }
  }
}

extension AddressLoss {
  fileprivate init(_ loss: AddressLossReason) {
    self =
      switch loss {
      case .carrier: .carrier
      case .deleted: .deleted
      case .expired: .expired
      }
  }
}
