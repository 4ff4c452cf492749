import CProcess
import Determinism
import Glibc
import GuardProtocol
import LinuxNetwork
internal import ProcessSupport
import UnitSupervision

/// The event loop of `vipguard --hold`, which drives a `UnitSupervisor`.
///
/// Each managed unit has a socket, and systemd starts one supervisor process per connection to that
/// socket. kvnode can therefore control only units for which root has installed a socket unit. As a
/// separate process, the supervisor enforces the lease even if kvnode and vipguard fail.
package final class SystemdUnitSupervisor {
  private let unit: String
  private var supervisor: UnitSupervisor
  private var host: LinuxUnitHost
  private var channel: UnitChannel?
  private var notifiedAt = Instant(nanoseconds: 0)

  package init(_ unit: String) {
    (self.unit, supervisor, host) = (unit, UnitSupervisor(unit: unit), LinuxUnitHost(unit))
  }

  /// Serves the connection on standard input. When this returns, the unit is stopped or pinned.
  package func run() throws {
    channel = UnitChannel(STDIN_FILENO)
    try supervise()
  }

  /// Removes the unit's pin and stops it, without kvnode.
  func stopPinnedUnit(as hello: GuardHello) throws {
    if let error = host.storePin(nil) { throw SystemError(message: error) }
    for request in [GuardRequest.serve(hello), .close] {
      supervisor.receive(request, on: &host, at: BootClock.now())
    }
    try supervise()
  }

  private func supervise() throws {
    signal(SIGPIPE, SIG_IGN)
    while true {
      for request in channel?.receive() ?? [] {
        supervisor.receive(request, on: &host, at: BootClock.now())
      }
      host.advance { supervisor.complete($0, at: BootClock.now()) }
      let replies = supervisor.step(on: &host, at: BootClock.now())
      channel?.send(replies)
      if supervisor.isFinished { break }
      wait(until: min(supervisor.nextStep, notifyWatchdog()))
    }
    // Keep a pinned unit's kill script: the next supervisor may unpin and die before writing one.
    guard host.storedPin() == .absent else { return }
    try UnitFileAccess.remove(SystemdUnitPaths.killScript(of: unit))
  }

  /// Returns when the next notification is due. Sending never blocks. After a reload or
  /// re-execution, systemd reads the queued notifications before it checks the watchdog.
  private func notifyWatchdog() -> Instant {
    let now = BootClock.now()
    let timeout = supervisor.watchdogTimeout(at: now)
    if now >= notifiedAt + timeout / 4 {
      let message = "WATCHDOG=1\nWATCHDOG_USEC=\(timeout.nanoseconds / 1000)"
      guard process_notify(message) == 0 else { return now + timeout / 50 }
      notifiedAt = now
    }
    return notifiedAt + timeout / 4
  }

  private func wait(until deadline: Instant) {
    let descriptors = host.descriptors
    var interests =
      (channel.map { [$0.interest] } ?? [])
      + descriptors.map { pollfd(fd: $0 ?? -1, events: Int16(POLLIN), revents: 0) }
    let milliseconds = descriptors.contains(nil) ? 0 : deadline.since(BootClock.now()).milliseconds
    _ = poll(&interests, nfds_t(interests.count), Int32(clamping: milliseconds + 1))
  }
}
