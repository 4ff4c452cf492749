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

/// Acquires and releases the VIP or a service address through the vipguard helper. Runs on the
/// node's event loop and never blocks.
///
/// The client keeps reconnecting while vipguard is not running or rejects the configuration. Each
/// claim (a request to hold the address) is identified by a `Term` value. That is the Raft term for
/// the VIP, and the assignment number for a service address.
final class VIPGuardClient {
  enum Event {
    /// vipguard accepted the handshake and reported which fencing mechanism it uses for each
    /// address.
    case ready([GuardedAddressStatus])
    /// `problem` may have changed.
    case changed
    case claimed(Term)
    case refused(Term, VIPClaimRejection)
    /// vipguard reported that this host lost the address.
    /// - Parameter term: Nil if the report is about a term other than the one in which this node
    ///   currently holds or is acquiring the address.
    case lost(_ term: Term?, VIPLossReason)
    case released(Term)
    /// Conflict detection finished, with the conflicting host's MAC address if there is one.
    case detected(HardwareAddress?)
    /// The connection to vipguard closed, so this node no longer holds the address, and any attempt
    /// to acquire it has ended.
    case disconnected(held: Term?, claiming: Term?)
  }

  /// Builds the handshake message that is sent to vipguard on each new connection.
  var handshake: () -> Result<GuardRequest, VIPGuardConnection.ConnectionError> = {
    .failure(.init(description: ""))
  }
  var onEvent: (Event) -> Void = { _ in }
  var noticeRecipients = ReleaseNoticeRecipients() { didSet { registerReleaseNotice() } }
  /// Whether vipguard notifies peers when it releases the address, so that another node can take
  /// over early. False if something else, such as a managed systemd unit, must also stop before the
  /// takeover.
  var sendsReleaseNotice = true { didSet { registerReleaseNotice() } }

  /// The status of each address from vipguard's handshake response. Nil until vipguard accepts the
  /// handshake, and after a disconnect.
  private(set) var statuses: [GuardedAddressStatus]?
  private(set) var hasCarrier = true
  private(set) var held: Term?
  /// The time by which every address lease that this node has requested from vipguard will have
  /// expired.
  private(set) var leaseEnd: Instant?
  private(set) var announced: Instant?
  private(set) var conflicts: UInt64 = 0
  private(set) var lastConflict: (host: HardwareAddress, at: Instant)?

  private let path: String
  private let releaseNotice: (Term) -> PeerFrame
  private let loop: any EventLoop
  private let log: Logger
  private var link: VIPGuardConnection?
  private var failure = "vipguard has not responded yet"
  /// Whether vipguard rejected the configuration. If so, `failure` keeps vipguard's explanation
  /// instead of the less useful reason for the disconnect that follows.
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

  /// The reason that vipguard is unavailable, or nil if it is ready.
  var problem: String? { statuses == nil ? failure : nil }

  // MARK: Connection

  func connect() {
    guard !isStopped else { return }
    do throws(VIPGuardConnection.ConnectionError) {
      let handshake = try handshake().get()
      link = try VIPGuardConnection(
        to: path, on: loop, onReply: { [weak self] in self?.receive($0) },
        onClose: { [weak self] in self?.disconnect($0) })
      if !send(handshake) { disconnect("vipguard is not accepting messages") }
    } catch {
      isRejected = false
      disconnect(error.description)
    }
  }

  /// Closes the connection to vipguard and schedules a reconnect. Closing makes vipguard release
  /// this client's addresses.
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

  /// Requests that vipguard acquire the address with a lease that ends at `until`.
  /// - Returns: The rejection if the request fails immediately. Otherwise nil, and the result is
  ///   delivered later through `onEvent`.
  func claim(_ term: Term, until: Instant) -> VIPClaimRejection? {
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
    // A send failure is safe to ignore: without a renewal, the lease expires both in this node and
    // in vipguard.
    send(.renew(term, until: until))
  }

  /// The term in which this node holds or is acquiring the address, if any.
  var term: Term? { held ?? claiming }

  /// Requests that vipguard release the address. If a request to acquire it is still pending, the
  /// response to that request is ignored.
  /// - Returns: A future that completes when vipguard confirms the release or all requested leases
  ///   have expired. Nil if there was nothing to release.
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
    // Give vipguard the release notice and the peer sockets to send it on. A failure is safe to
    // ignore: the next holder then has to wait for this node's lease to expire.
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
      onEvent(.refused(term, VIPClaimRejection(rejection)))
    case .released(let term):
      if releasing?.term == term { endRelease() }
      onEvent(.released(term))
    case .lost(let term, let loss):
      guard self.term == term else { return onEvent(.lost(nil, VIPLossReason(loss))) }
      (held, claiming, leaseEnd) = (nil, nil, nil)
      onEvent(.lost(term, VIPLossReason(loss)))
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

extension VIPClaimRejection {
  fileprivate init(_ rejection: AddressClaimRejection) {
    self =
      switch rejection {
      case .staleTerm, .late: .busy
      case .conflict(let host): .conflict(host)
      case .unavailable(let reason): .unavailable(reason)
      }
  }
}

extension VIPLossReason {
  fileprivate init(_ loss: AddressLossReason) {
    self =
      switch loss {
      case .carrier: .carrier
      case .deleted: .deleted
      case .expired: .expired
      }
  }
}
