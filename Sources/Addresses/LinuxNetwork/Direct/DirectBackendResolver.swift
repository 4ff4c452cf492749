import Determinism
import Glibc
package import NetworkTypes
internal import ProcessSupport

/// Checks that direct mode can reach a backend, by the kernel's routes and neighbor table.
package final class DirectBackendResolver {
  private struct Unresolved {
    var queriedAt: Instant
    var attemptedAt = Instant(nanoseconds: 0)
    /// Whether an attempt to resolve the backend has failed. It stays true during later attempts.
    var hasFailed = false
  }

  /// NUD_FAILED and NUD_VALID (linux/neighbour.h).
  private static let failed: UInt16 = 0x20
  private static let valid: UInt16 = 0xde

  private let addresses: InterfaceAddresses
  private var unresolved: [AddressOnInterface: Unresolved] = [:]
  private var nextAttempt = Instant(nanoseconds: 0)

  package init(_ addresses: InterfaceAddresses) { self.addresses = addresses }

  /// Why direct mode cannot reach the backend. Nil if it can, or if the first ARP or NDP lookup is
  /// still pending: the kernel resolves a next hop on demand, so forwarding need not wait.
  package func problem(of backend: IPAddress, on link: (index: Int32, name: String))
    throws(NetworkError) -> String?
  {
    let route = try addresses.route(to: backend)
    if let route, RTNetlinkMessages.isLocal(route) {
      return "\(backend) is this host's own address; move the backend, or use --mode nat"
    }
    // RTN_UNICAST, RTA_OIF, RTA_GATEWAY and RTA_VIA.
    let attributes = route?.attributes(after: 12) ?? []
    guard route?.payload.dropFirst(7).first == 1,
      attributes[payload: 4] == ByteOrder.host(link.index)[...],
      attributes[payload: 5] == nil, attributes[payload: 18] == nil
    else {
      return "\(backend) is not on the segment of \(link.name); move the backend, or use --mode nat"
    }
    let neighbor = AddressOnInterface(backend, on: link.index)
    let (state, now) = (try state(of: neighbor), BootClock.now())
    if state & Self.valid != 0 {
      unresolved[neighbor] = nil
      return nil
    }
    unresolved[neighbor, default: Unresolved(queriedAt: now)].queriedAt = now
    if state == Self.failed { unresolved[neighbor]?.hasFailed = true }
    if now >= nextAttempt { try resolveNext(at: now) }
    guard unresolved[neighbor]?.hasFailed == true else { return nil }
    let request = backend.family == .v4 ? "ARP" : "neighbor discovery"
    return "\(backend) does not answer \(request) on \(link.name); check that its host is up"
  }

  private func resolveNext(at now: Instant) throws(NetworkError) {
    nextAttempt = now + Limits.Direct.resolutionInterval
    unresolved = unresolved.filter { now < $0.value.queriedAt + Limits.Direct.unresolvedLifetime }
    guard let next = unresolved.min(by: { $0.value.attemptedAt < $1.value.attemptedAt })?.key
    else { return }
    unresolved[next]?.attemptedAt = now
    // RTM_NEWNEIGH with NTF_USE starts a resolution, but would also reset a permanent entry.
    guard try state(of: next) & Self.valid == 0 else { return }
    let request = Self.message(28, [.create, .acknowledge], about: next, entryFlags: 1)
    do { try addresses.socket.request([request], "resolve \(next.address)") } catch .refused(
      _, ENODEV)
    {
      unresolved[next] = nil
    }
  }

  /// The result of RTM_GETNEIGH, or zero (NUD_NONE) if there is no entry.
  private func state(of neighbor: AddressOnInterface) throws(NetworkError) -> UInt16 {
    let operation = "look up the MAC address of \(neighbor.address)"
    do throws(NetworkError) {
      let reply = try addresses.socket.get(Self.message(30, [], about: neighbor), operation)
      guard let state: UInt16 = ByteOrder.host(reply.payload, at: 8) else {
        throw .invalidResponse(operation: operation)
      }
      return state
    } catch .refused(_, ENOENT), .refused(_, ENODEV) {
      return 0
    }
  }

  private static func message(
    _ type: UInt16, _ flags: NetlinkMessage.Flags, about neighbor: AddressOnInterface,
    entryFlags: UInt8 = 0
  ) -> NetlinkMessage {
    // struct ndmsg: family, padding, s32 index, u16 state, flags, type.
    let family: [UInt8] = [RTNetlinkMessages.code(of: neighbor.address.family), 0, 0, 0]
    var message = NetlinkMessage(
      type, flags, header: family + ByteOrder.host(neighbor.interface) + [0, 0, entryFlags, 0])
    message.attribute(1, neighbor.address.bytes)  // NDA_DST
    return message
  }
}
