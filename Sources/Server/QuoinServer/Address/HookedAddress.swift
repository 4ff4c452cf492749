import ChildProcesses
import ClientProtocol
import Determinism
import HTTPAPI
import Logging
import NIOCore
import NetworkTypes
import NodeRuntime
import RaftTypes
import Replica
import VirtualIP

/// The virtual IP in mode command: the operator's program moves it, through a cloud's API for
/// example.
///
/// It runs as `PROGRAM claim|release ADDRESS TERM`, once for each address, and is killed if it
/// outlasts the lease. Nothing ends the hold of a frozen node: the next holder's claim must take
/// the address away from it.
final class HookedAddress: NodeAddress {
  var offer: (ReplicaInput) -> Void = { _ in }
  private let plan: VirtualAddress.Plan
  private let program: String
  private let loop: any EventLoop
  private let server: HTTPServer
  private let log: Logger
  private var listening: AdvanceListening?
  private var obstacle = AddressObstacle()
  private var nextCheck: Scheduled<Void>?

  /// The hold, or the claim that is pending.
  private var term: Term?
  private var leaseEnd = Instant(nanoseconds: 0)
  private var expiry: Scheduled<Void>?
  private var claims: [Hook] = []
  private var pendingClaims = 0
  private var releasing: EventLoopFuture<Void>?

  /// What a release gets even after the lease has expired.
  private static let releaseTimeout = TimeSpan.milliseconds(50)
  /// The program may come with a disk that is mounted late, or with an upgrade.
  private static let checkInterval = TimeSpan.seconds(2)

  init(
    _ plan: VirtualAddress.Plan, program: String, server: HTTPServer, on loop: any EventLoop,
    log: Logger
  ) {
    (self.plan, self.program, self.server, self.loop, self.log) = (plan, program, server, loop, log)
  }

  func start() -> EventLoopFuture<Void> {
    let listening = AdvanceListening(on: plan.addresses, port: plan.port, server, loop) {
      [weak self] in self?.checkProgram()
    }
    self.listening = listening
    checkProgram()
    return listening.start()
  }

  func stop() -> EventLoopFuture<Void> {
    nextCheck?.cancel()
    listening?.stop()
    return release() ?? loop.makeSucceededVoidFuture()
  }

  private func checkProgram() {
    let missing = "\(program) (vip.command) is missing or not executable by this user"
    obstacle.becomes(Executable.isThere(program) ? listening?.complaint : missing, log, offer)
    nextCheck?.cancel()
    nextCheck = loop.schedule(after: Self.checkInterval) { [weak self] in self?.checkProgram() }
  }

  var report: AddressReport {
    var report = AddressReport()
    report.mode = .command
    report.endpoints = plan.endpoints.map(\.description)
    report.tier = .command
    report.remark =
      obstacle.reason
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

  func perform(_ action: AddressAction) -> EventLoopFuture<Void>? {
    switch action {
    case .claim(let term, let until): claim(term, until: until)
    case .renew(let term, let until): if self.term == term { leaseEnd = max(leaseEnd, until) }
    case .release:
      if let term, pendingClaims > 0 { offer(.address(.refused(term, .busy))) }
      return release()
    // The program notifies whoever needs to know.
    case .probe, .announce, .tickle: break
    }
    return nil
  }

  private func claim(_ term: Term, until: Instant) {
    // The release of a failed claim could undo this one.
    if let refusal = releasing == nil ? obstacle.reason.map(AddressRefusal.unavailable) : .busy {
      return offer(.address(.refused(term, refusal)))
    }
    (self.term, leaseEnd, pendingClaims) = (term, until, plan.addresses.count)
    do throws(SpawnError) {
      for address in plan.addresses {
        let words = [program, "claim", "\(address)", "\(term.number)"]
        claims.append(try Hook(words, until: .distantFuture, on: loop, completion: claimEnded))
      }
      watchLease()
    } catch {
      failClaim(error.description)
    }
  }

  private func claimEnded(_ outcome: Hook.Outcome) {
    guard outcome == .succeeded else { return failClaim("\(program) failed") }
    pendingClaims -= 1
    guard pendingClaims == 0, let term else { return }
    server.admitToVirtualAddress()
    log.notice("holds the VIP in term \(term.number), claimed with \(program)")
    offer(.address(.claimed(term)))
  }

  private func failClaim(_ reason: String) {
    guard let term else { return }
    log.warning("\(reason) in term \(term.number)")
    // Until the program has undone its work, the claim must count as pending.
    release()?.assumeIsolated().whenSuccess {
      self.offer(.address(.refused(term, .unavailable(reason))))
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
      offer(.address(.lost(term, .expired)))
    }
  }

  /// - Returns: completes when the program has ended; nil if nothing is being released.
  private func release() -> EventLoopFuture<Void>? {
    server.resetVirtualAddress()
    guard let term = term.take() else { return releasing }
    expiry?.cancel()
    for hook in claims { hook.kill() }
    (claims, pendingClaims) = ([], 0)
    let deadline = max(leaseEnd, BootClock.now() + Self.releaseTimeout)
    let runs = plan.addresses.map { run(["release", "\($0)", "\(term.number)"], until: deadline) }
    let done = EventLoopFuture.andAllComplete(runs, on: loop)
    releasing = done
    done.assumeIsolated().whenSuccess { self.releasing = nil }
    return done
  }

  private func run(_ words: [String], until deadline: Instant) -> EventLoopFuture<Void> {
    let done = loop.makePromise(of: Void.self)
    do throws(SpawnError) {
      try Hook([program] + words, until: deadline, on: loop) { [log, program] outcome in
        if outcome == .failed {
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
