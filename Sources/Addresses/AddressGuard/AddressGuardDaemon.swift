import CProcess
package import Glibc
import LinuxNetwork
package import NetworkTypes

/// The vipguard service. It configures floating IPs on this host for a kvnode, and removes them if
/// kvnode stops renewing their leases.
package enum AddressGuardDaemon {
  /// Serves kvnode at the socket `path` until a signal stops it.
  package static func serve(
    at path: String, user: uid_t, networks: [IPNetwork], enforcesLeases: Bool
  ) throws {
    // A write to a disconnected kvnode must fail instead of killing the process.
    signal(SIGPIPE, SIG_IGN)
    process_ignore_reload_signals()
    // Raise the process's priority, so that vipguard meets its deadlines even on a busy host.
    _ = process_take_precedence()
    let signals = process_signals()
    guard signals >= 0 else { throw SystemError("signalfd", code: -signals) }
    let listener = try SeqPacketSocket.listen(at: path, owner: user)
    defer { unlink(path) }
    try ProcessCapabilities.dropAllExceptNetwork()
    raiseFileLimit()
    let loop = try GuardEventLoop(
      listener, user: user, signals: signals, networks: networks, enforcesLeases: enforcesLeases)
    _ = process_notify("READY=1\nSTATUS=waiting for kvnode at \(path)")
    try loop.run()
    _ = process_notify("STOPPING=1")
  }

  /// Raises the limit on open files, because each managed address needs several file descriptors.
  private static func raiseFileLimit() {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
    limit.rlim_cur = limit.rlim_max
    _ = setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
  }

  /// Removes the addresses and nftables rules that earlier vipguard processes left on this host.
  /// Cleans up only `addresses`, or everything if the list is empty.
  package static func clean(_ addresses: [IPAddress]) throws {
    do throws(NetworkError) {
      for address in addresses.isEmpty ? try OrphanedAddressFinder.addresses() : addresses {
        // Remove the address before its fence (the nftables rules that block its traffic), so that
        // the address never exists without the fence.
        let hadAddress = try AddressLease.removeLeftovers(of: address)
        _ = try? LoadBalancerNFTable(for: address).install(nil, by: NFTablesSocket())
        let hadFence = try removeFence(of: address)
        if hadAddress || hadFence { logLine("removed the stale address and rules of \(address)") }
      }
    } catch {
      throw SystemError(message: error.message)
    }
  }

  private static func removeFence(of address: IPAddress) throws(NetworkError) -> Bool {
    do throws(NetworkError) {
      return try AddressFence.removeLeftovers(of: address)
    } catch {
      // If the kernel does not support nf_tables, no fence rules can have been left behind.
      if case .unsupported = error { return false }
      throw error
    }
  }
}
