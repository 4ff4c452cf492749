import CProcess
package import Glibc
import LinuxNetwork
package import NetworkTypes

/// Holds addresses for a kvnode, and releases them if it stops renewing.
package enum GuardService {
  /// Serves kvnode at the socket `path` until a signal stops it.
  package static func serve(
    at path: String, user: uid_t, networks: [IPNetwork], enforcesLeases: Bool
  ) throws {
    // A write to a disconnected kvnode must fail instead of killing the process.
    signal(SIGPIPE, SIG_IGN)
    process_ignore_reload_signals()
    // It must wake in time while the host is busy.
    _ = process_take_precedence()
    let signals = process_signals()
    guard signals >= 0 else { throw SystemError("signalfd", code: -signals) }
    let listener = try SeqPacketSocket.listen(at: path, owner: user)
    defer { unlink(path) }
    try Privileges.dropAllExceptNetwork()
    raiseFileLimit()
    let loop = try GuardEventLoop(
      listener, user: user, signals: signals, networks: networks, enforcesLeases: enforcesLeases)
    _ = process_notify("READY=1\nSTATUS=waiting for kvnode at \(path)")
    try loop.run()
    _ = process_notify("STOPPING=1")
  }

  /// Each address takes some descriptors.
  private static func raiseFileLimit() {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
    limit.rlim_cur = limit.rlim_max
    _ = setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
  }

  /// Removes what guards of this host have left of these addresses, or of all.
  package static func clean(_ addresses: [IPAddress]) throws {
    do throws(NetworkError) {
      for address in addresses.isEmpty ? try LeftoverAddresses.addresses() : addresses {
        // Remove the address before its fence, so that it is never unfenced.
        let hadAddress = try AddressLease.removeLeftovers(of: address)
        _ = try? ForwardingTable(for: address).install(nil, by: NFTablesSocket())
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
      // A kernel without nf_tables has no fences.
      if case .unsupported = error { return false }
      throw error
    }
  }
}
