import CProcess
package import Glibc
import LinuxNetwork
package import NetworkTypes

/// Holds addresses for a kvnode, and releases them when that falls silent.
package enum GuardService {
  /// Serves kvnode at the socket `path` until a signal stops it.
  package static func serve(
    at path: String, user: uid_t, networks: [IPNetwork], isHonest: Bool
  ) throws {
    // kvnode that hangs up must cost a write, not the process.
    signal(SIGPIPE, SIG_IGN)
    process_ignore_reload_signals()
    // It must wake in time while the host is busy.
    _ = process_take_precedence()
    let signals = process_signals()
    guard signals >= 0 else { throw SystemFault("signalfd", code: -signals) }
    let listener = try PacketSocket.listen(at: path, owner: user)
    defer { unlink(path) }
    try Privileges.keepTwo()
    raiseFileLimit()
    let loop = try GuardLoop(
      listener, user: user, signals: signals, networks: networks, isHonest: isHonest)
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
    do throws(NetworkFault) {
      for address in addresses.isEmpty ? try Leftovers.addresses() : addresses {
        // Without its gate an address is open: it goes first.
        let hadAddress = try AddressLease.removeLeftovers(of: address)
        _ = try? ForwardingTable(for: address).install(nil, by: GateSocket())
        let hadGate = try removeGate(of: address)
        if hadAddress || hadGate { say("removed the stale address and rules of \(address)") }
      }
    } catch {
      throw SystemFault(sentence: error.sentence)
    }
  }

  private static func removeGate(of address: IPAddress) throws(NetworkFault) -> Bool {
    do throws(NetworkFault) {
      return try Gate.removeLeftovers(of: address)
    } catch {
      // A kernel without nf_tables has no gates.
      if case .unsupported = error { return false }
      throw error
    }
  }
}
