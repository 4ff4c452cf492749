import CProcess
import ChildProcesses
import Determinism
import Glibc
import GuardProtocol
import LinuxNetwork
import RaftTypes

/// Runs one systemd unit for as long as kvnode renews a lease on it.
///
/// systemd starts one holder for each connection to the unit's socket, so root's socket units are
/// the allow-list, and the lease is enforced whatever becomes of kvnode and the guard. It speaks
/// the guard's protocol; the hello's lifetime is the stop timeout.
package final class UnitHolder {
  private struct Hold {
    let term: Term
    var until: Instant
    var hasStarted = false
    var nextCheck = Instant.distantFuture
  }

  private let unit: String
  /// The unit's drop-in lets it start only while this file exists.
  private let permit: String
  private let socket = PacketSocket(STDIN_FILENO)
  private var stopTimeout = TimeSpan.seconds(2)
  private var hold: Hold?
  /// The `systemctl start` or `is-active` that is running.
  private var command: ChildProcess?

  package init(_ unit: String) {
    self.unit = unit
    permit = UnitSocket.permit(of: unit)
  }

  /// Serves the connection on standard input. The unit is stopped when this returns.
  package func run() throws {
    signal(SIGPIPE, SIG_IGN)
    _ = fcntl(STDIN_FILENO, F_SETFL, O_NONBLOCK)
    var buffer = [UInt8](repeating: 0, count: GuardProtocol.Limits.requestBytes)
    while true {
      _ = process_notify("WATCHDOG=1")
      var readable = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
      _ = poll(&readable, 1, hold == nil ? 200 : 20)
      switch socket.receive(into: &buffer) {
      case .ended: return try stop()
      case .packet(let packet, _): try serve(try GuardRequest(packet: packet))
      case .nothing: break
      }
      try supervise()
    }
  }

  private func serve(_ request: GuardRequest) throws {
    let now = BootClock.now()
    switch request {
    case .hello(let hello), .serve(let hello):
      stopTimeout = .seconds(UInt64(hello.lifetimeSeconds))
      // It may have been running since before it was managed.
      try stop()
      reply(.ready([]))
    case .claim(let term, let until):
      if hold != nil { try stop() }
      guard now < until else { return reply(.refused(term, .late)) }
      let file = creat(permit, 0o644)
      guard file >= 0 else { throw SystemFault("cannot create \(permit)") }
      close(file)
      hold = Hold(term: term, until: until)
      command = try systemctl("start")
    case .renew(let term, let until):
      if let old = hold, old.term == term, now < old.until { hold?.until = max(old.until, until) }
    case .release(let term):
      if hold != nil { try stop() }
      reply(.released(term))
    case .probe, .announce, .lastWill, .tickle, .detect, .forward: break
    }
  }

  private func supervise() throws {
    guard let current = hold else { return }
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
      say(
        "\(unit) \(current.hasStarted ? "stopped" : "failed to start"); see journalctl -u \(unit)")
      try stop()
      return reply(.lost(current.term, .deleted))
    }
    if !current.hasStarted { reply(.claimed(current.term)) }
    hold?.hasStarted = true
    hold?.nextCheck = now + Limits.unitCheck
  }

  /// Returns once systemd has confirmed the stop.
  private func stop() throws {
    let ended = min(BootClock.now(), hold.take()?.until ?? .distantFuture)
    unlink(permit)
    command.take()?.kill()
    let stopping = try systemctl("stop")
    var killing: ChildProcess?
    while stopping.exitStatus() == nil || killing != nil && killing?.exitStatus() == nil {
      if killing == nil, BootClock.now() + Limits.killAllowance >= ended + stopTimeout {
        say("\(unit) did not stop in time; killing it")
        killing = try systemctl("kill", "--signal=KILL")
      }
      _ = process_notify("WATCHDOG=1")
      usleep(5000)
    }
    guard stopping.exitStatus() == .exited(0) else {
      throw SystemFault(sentence: "systemctl stop \(unit) failed; see journalctl -u \(unit)")
    }
  }

  private func systemctl(_ words: String...) throws -> ChildProcess {
    try ChildProcess(
      Invocation(["systemctl"] + words + ["--", unit], environment: ["NOTIFY_SOCKET": nil]),
      as: .task)
  }

  private func reply(_ reply: GuardReply) { _ = socket.send(reply.bytes) }
}
