import CProcess
import Glibc
package import GuardCore
package import NetworkTypes

/// The vipguard service. It configures floating IPs on this host for a kvnode, and removes them if
/// kvnode stops renewing their leases.
package enum AddressGuardDaemon {
  /// Serves kvnode at the socket `path` until a signal stops it.
  package static func serve(at path: String, settings: GuardSettings) throws {
    // A write to a disconnected kvnode must fail instead of killing the process.
    signal(SIGPIPE, SIG_IGN)
    process_ignore_reload_signals()
    // Raise the process's priority, so that vipguard meets its deadlines even on a busy host.
    _ = process_take_precedence()
    let signals = process_signals()
    guard signals >= 0 else { throw SystemError("signalfd", code: -signals) }
    let listener = try SeqPacketSocket.listen(at: path, owner: settings.user)
    defer { unlink(path) }
    let pins = PinDirectory(socket: path)
    defer { pins.removeIfEmpty() }
    try ProcessCapabilities.dropAllExceptNetwork()
    let loop = try GuardEventLoop(listener, signals: signals, pins: pins, settings: settings)
    _ = process_notify("READY=1\nSTATUS=waiting for kvnode at \(path)")
    try loop.run()
    _ = process_notify("STOPPING=1")
  }

  /// Removes the addresses and nftables rules that earlier vipguard processes left on this host.
  /// Cleans up only `addresses`, or everything if the list is empty.
  package static func clean(_ addresses: [IPAddress]) throws {
    for line in try LinuxHostNetwork.clean(addresses) { logLine(line) }
  }
}
