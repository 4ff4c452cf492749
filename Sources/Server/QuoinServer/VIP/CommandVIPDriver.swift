import AddressOwnership
import AddressRuntime
import ChildProcesses
import ClientProtocol
import Determinism
import HTTPAPI
import Logging
import NIOCore
import NetworkTypes
import NodeRuntime
import ProcessSupport
import RaftTypes
import Replica

/// Manages the VIP in `command` mode, in which an operator's program moves the address, for example
/// through a cloud API.
///
/// The program runs as `PROGRAM claim|release ADDRESS TERM`, once per address, and is killed if it
/// is still running when the VIP lease expires. This mode cannot fence a frozen node, so the
/// `claim` command must take the address away from the previous holder.
final class CommandVIPDriver: VIPDriver {
  var submit: (ReplicaInput) -> Void = { _ in }
  private let binding: VIPConfiguration.Binding
  private let program: String
  private let loop: any EventLoop
  private let listeners: ClientListeners
  private let log: Logger
  private lazy var drainer = VIPConnectionDrainer(listeners)
  private var listener: StandbyVIPListener?
  private var problem = VIPProblemReporter()
  private var programProblem: String?
  private var nextCheck: Scheduled<Void>?
  private var isStopped = false

  /// The Raft term in which this node holds or is acquiring the VIP, if any.
  private var term: Term?
  private var leaseEnd = Instant(nanoseconds: 0)
  private var expiry: Scheduled<Void>?
  private var claims: [HookProcess] = []
  private var pendingClaims = 0
  private var releasing: EventLoopFuture<Void>?

  /// The minimum time allowed for a release, even after the lease has expired.
  private static let releaseTimeout = TimeSpan.milliseconds(50)
  /// How often to check that `vip.command` is executable. The program may appear after startup, for
  /// example when a disk is mounted late or a package is upgraded.
  private static let checkInterval = TimeSpan.seconds(2)

  init(
    _ binding: VIPConfiguration.Binding, program: String, listeners: ClientListeners,
    on loop: any EventLoop,
    log: Logger
  ) {
    (self.binding, self.program, self.listeners, self.loop, self.log) = (
      binding, program, listeners, loop, log
    )
  }

  func start() -> EventLoopFuture<Void> {
    let listener = StandbyVIPListener(on: binding.addresses, port: binding.port, listeners, loop) {
      [weak self] in self?.reportProblem()
    }
    self.listener = listener
    let checked = loop.makePromise(of: Void.self)
    checkProgram(then: checked)
    return listener.start().flatMap { checked.futureResult }
  }

  func stop() -> EventLoopFuture<Void> {
    isStopped = true
    nextCheck?.cancel()
    listener?.stop()
    return release() ?? loop.makeSucceededVoidFuture()
  }

  private func checkProgram(then checked: EventLoopPromise<Void>? = nil) {
    let missing = "\(program) (vip.command) is missing or not executable by this user"
    ExternalPath(program).check(
      on: loop, { [program] in ExecutableLocator.isExecutable(program) ? nil : missing },
      completion: { [weak self] found in
        defer { checked?.succeed() }
        guard let self, !isStopped else { return }
        programProblem = found
        reportProblem()
        nextCheck = loop.schedule(after: Self.checkInterval) { [weak self] in self?.checkProgram() }
      })
  }

  private func reportProblem() { problem.update(programProblem ?? listener?.failure, log, submit) }

  var report: VIPReport {
    var report = VIPReport()
    report.mode = .command
    report.endpoints = binding.endpoints.map(\.description)
    report.tier = .command
    report.remark =
      problem.reason
        ?? """
        \(program) moves the VIP without fencing: a node that hangs keeps the VIP until another \
        node claims it
        """
    report.heldTerm = pendingClaims == 0 ? term : nil
    report.leaseLeftMilliseconds = report.heldTerm.map { _ in
      leaseEnd.since(BootClock.now()).milliseconds
    }
    return report
  }

  func perform(_ action: VIPHostAction) -> EventLoopFuture<Void>? {
    switch action {
    case .claim(let term, let until): claim(term, until: until)
    case .renew(let term, let until): if self.term == term { leaseEnd = max(leaseEnd, until) }
    case .release:
      if let term, pendingClaims > 0 { submit(.address(.refused(term, .busy))) }
      return release()
    case .drain: drainer.runAllSteps { self.submit(.addressDrained) }
    case .resume: if term != nil { drainer.resume() }
    // The operator's program is responsible for any announcements.
    case .probe, .announce, .tickle, .checkPath: break
    }
    return nil
  }

  private func claim(_ term: Term, until: Instant) {
    // Reject the claim while an earlier release command is still running, because that command
    // could remove the newly claimed VIP.
    if let rejection = releasing == nil ? problem.reason.map(VIPClaimRejection.unavailable) : .busy
    {
      return submit(.address(.refused(term, rejection)))
    }
    (self.term, leaseEnd, pendingClaims) = (term, until, binding.addresses.count)
    // Clients arrive as soon as the program has moved the address, which is before it exits.
    listeners.admitToVirtualAddress()
    do throws(SpawnError) {
      for address in binding.addresses {
        let arguments = [program, "claim", "\(address)", "\(term.number)"]
        claims.append(
          try HookProcess(arguments, until: .distantFuture, on: loop, completion: claimEnded))
      }
      watchLease()
    } catch {
      failClaim(error.description)
    }
  }

  private func claimEnded(_ outcome: HookProcess.Outcome) {
    if case .notStarted(let reason) = outcome { return failClaim(reason) }
    guard outcome == .succeeded else { return failClaim("\(program) failed") }
    pendingClaims -= 1
    guard pendingClaims == 0, let term else { return }
    log.notice("holds the VIP in term \(term.number), claimed with \(program)")
    submit(.address(.claimed(term)))
  }

  private func failClaim(_ reason: String) {
    guard let term else { return }
    log.warning("\(reason) in term \(term.number)")
    // Report the failure only after the release command has finished. Until then the VIP may be on
    // this host, so the replica must assume that the attempt to acquire it is still in progress.
    release()?.assumeIsolated().whenSuccess {
      self.submit(.address(.refused(term, .unavailable(reason))))
    }
  }

  private func watchLease() {
    guard let term else { return }
    let left = leaseEnd.since(BootClock.now())
    if left > .zero {
      expiry = loop.schedule(after: left) { self.watchLease() }
    } else if pendingClaims > 0 {
      failClaim("\(program) did not finish before the lease expired")
    } else {
      log.error(
        """
        the VIP lease of term \(term.number) has expired: this node could not renew it with a \
        quorum in time, and gives up the VIP
        """)
      _ = release()
      submit(.address(.lost(term, .expired)))
    }
  }

  /// Kills any running claim commands and runs the release command for each address.
  ///
  /// - Returns: a future that completes when the release commands have exited, or nil if there is
  ///   nothing to release.
  private func release() -> EventLoopFuture<Void>? {
    let reset = drainer.reset(leaseLeft: leaseEnd.since(BootClock.now()))
    guard let term = term.take() else { return releasing }
    expiry?.cancel()
    for hook in claims { hook.kill() }
    (claims, pendingClaims) = ([], 0)
    let done = reset.assumeIsolated().flatMap { [self] in
      let deadline = max(leaseEnd, BootClock.now() + Self.releaseTimeout)
      let runs = binding.addresses.map {
        run(["release", "\($0)", "\(term.number)"], until: deadline)
      }
      return EventLoopFuture.andAllComplete(runs, on: loop)
    }.nonisolated()
    releasing = done
    done.assumeIsolated().whenSuccess { self.releasing = nil }
    return done
  }

  private func run(_ arguments: [String], until deadline: Instant) -> EventLoopFuture<Void> {
    let done = loop.makePromise(of: Void.self)
    do throws(SpawnError) {
      try HookProcess([program] + arguments, until: deadline, on: loop) { [log, program] outcome in
        if case .notStarted(let reason) = outcome { log.error("\(reason)") }
        if case .failed = outcome {
          log.error(
            """
            \(program) release failed: this host may still have the VIP; check with ip address \
            show
            """)
        }
        if outcome == .timedOut {
          log.error(
            """
            \(program) release did not finish before the lease expired and was killed: this \
            host may still have the VIP; check with ip address show
            """)
        }
        done.succeed()
      }
    } catch {
      log.error("\(error)")
      done.succeed()
    }
    return done.futureResult
  }
}
