import CProcess
import ChildProcesses
import Determinism
import Glibc
import GuardProtocol
import LinuxNetwork
import RaftTypes

/// Runs one systemd unit for as long as kvnode renews a lease on it.
///
/// Each managed unit has a socket, and systemd starts one supervisor process per connection to that
/// socket. kvnode can therefore control only units for which root has installed a socket unit. As a
/// separate process, the supervisor enforces the lease even if kvnode and vipguard fail.
///
/// The supervisor speaks vipguard's protocol, and uses the handshake's `lifetimeSeconds` as the
/// unit's stop timeout.
package final class SystemdUnitSupervisor {
  private struct Lease {
    let term: Term
    var until: Instant
    var hasStarted = false
    var nextCheck = Instant.distantFuture
  }

  private let unit: String
  /// The path of the permit file. A systemd drop-in allows the managed unit to start only while
  /// this file exists.
  private let permit: String
  private let socket = SeqPacketSocket(STDIN_FILENO)
  private var stopTimeout = TimeSpan.seconds(2)
  private var lease: Lease?
  /// The `systemctl start` or `is-active` that is running.
  private var command: ChildProcess?

  package init(_ unit: String) {
    self.unit = unit
    permit = SystemdUnitPaths.permit(of: unit)
  }

  /// Serves the connection on standard input. The unit is stopped when this returns.
  package func run() throws {
    signal(SIGPIPE, SIG_IGN)
    _ = fcntl(STDIN_FILENO, F_SETFL, O_NONBLOCK)
    var buffer = [UInt8](repeating: 0, count: GuardProtocol.Limits.packetBytes)
    while true {
      _ = process_notify("WATCHDOG=1")
      var readable = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
      _ = poll(&readable, 1, lease == nil ? 200 : 20)
      switch socket.receive(into: &buffer) {
      case .closed: return try stop()
      case .packet(let packet, _): try serve(try GuardRequest(packet: packet))
      case .wouldBlock: break
      }
      try supervise()
    }
  }

  private func serve(_ request: GuardRequest) throws {
    let now = BootClock.now()
    switch request {
    case .hello(let hello), .serve(let hello):
      stopTimeout = .seconds(UInt64(hello.lifetimeSeconds))
      // Stop the unit first, because it may have been started before this supervisor took control
      // of it.
      try stop()
      reply(.ready([]))
    case .claim(let term, let until):
      if lease != nil { try stop() }
      guard now < until else { return reply(.refused(term, .late)) }
      let file = creat(permit, 0o644)
      guard file >= 0 else { throw SystemError("cannot create \(permit)") }
      close(file)
      lease = Lease(term: term, until: until)
      command = try systemctl("start")
    case .renew(let term, let until):
      if let old = lease, old.term == term, now < old.until { lease?.until = max(old.until, until) }
    case .release(let term):
      if lease != nil { try stop() }
      reply(.released(term))
    case .probe, .announce, .releaseNotice, .tickle, .detect, .forward: break
    }
  }

  private func supervise() throws {
    guard let current = lease else { return }
    let now = BootClock.now()
    guard now < current.until else {
      try stop()
      return reply(.lost(current.term, .expired))
    }
    guard let running = command else {
      if now >= current.nextCheck { command = try systemctl("is-active", "--quiet") }
      return
    }
    guard let status = running.exitStatus() else { return }
    command = nil
    guard status == .exited(0) else {
      logLine(
        "\(unit) \(current.hasStarted ? "stopped" : "failed to start"); see journalctl -u \(unit)")
      try stop()
      return reply(.lost(current.term, .deleted))
    }
    if !current.hasStarted { reply(.claimed(current.term)) }
    lease?.hasStarted = true
    lease?.nextCheck = now + Limits.unitCheck
  }

  /// Returns once systemd has confirmed the stop.
  private func stop() throws {
    let ended = min(BootClock.now(), lease.take()?.until ?? .distantFuture)
    unlink(permit)
    command.take()?.kill()
    let stopping = try systemctl("stop")
    var killing: ChildProcess?
    while stopping.exitStatus() == nil || killing != nil && killing?.exitStatus() == nil {
      if killing == nil, BootClock.now() + Limits.killAllowance >= ended + stopTimeout {
        logLine("\(unit) did not stop in time; killing it")
        killing = try systemctl("kill", "--signal=KILL")
      }
      _ = process_notify("WATCHDOG=1")
      usleep(5000)
    }
    guard stopping.exitStatus() == .exited(0) else {
      throw SystemError(message: "systemctl stop \(unit) failed; see journalctl -u \(unit)")
    }
  }

  private func systemctl(_ arguments: String...) throws -> ChildProcess {
    try ChildProcess(
      ProcessInvocation(
        ["systemctl"] + arguments + ["--", unit], environment: ["NOTIFY_SOCKET": nil]),
      as: .task)
  }

  private func reply(_ reply: GuardReply) { _ = socket.send(reply.bytes) }
}
