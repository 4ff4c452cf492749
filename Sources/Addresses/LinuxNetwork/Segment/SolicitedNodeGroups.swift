import Glibc
import NetworkTypes

/// Memberships of IPv6 solicited-node multicast groups (RFC 4291 §2.7.1).
///
/// The kernel joins an address's group only after the address is added, and a switch learns of that
/// later still. A solicitation in that window is retransmitted after a second. Joining early only
/// avoids this delay, so a failure to join is not an error.
final class SolicitedNodeGroups {
  /// Each membership is a `struct ipv6_mreq`: the group, then the interface index.
  private var sockets: [(descriptor: Int32, memberships: Set<[UInt8]>)] = []

  deinit { for socket in sockets { close(socket.descriptor) } }

  func update(to entries: Set<AddressOnInterface>) {
    var missing = Set(entries.map { Self.group(of: $0.address) + ByteOrder.host($0.interface) })
    for (index, socket) in sockets.enumerated() {
      for membership in socket.memberships where missing.remove(membership) == nil {
        _ = Self.set(IPV6_LEAVE_GROUP, membership, on: socket.descriptor)
        sockets[index].memberships.remove(membership)
      }
    }
    for membership in missing {
      guard let index = socketWithRoom(),
        Self.set(IPV6_JOIN_GROUP, membership, on: sockets[index].descriptor)
      else { continue }
      sockets[index].memberships.insert(membership)
    }
  }

  /// The prefix ff02::1:ff00:0/104 followed by the last 24 bits of `address`.
  static func group(of address: IPAddress) -> [UInt8] {
    [0xff, 0x02] + [UInt8](repeating: 0, count: 9) + [1, 0xff] + address.bytes.suffix(3)
  }

  private func socketWithRoom() -> Int? {
    let existing = sockets.firstIndex { $0.memberships.count < Limits.groupsPerSocket }
    if let existing { return existing }
    let descriptor = socket(AF_INET6, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return nil }
    sockets.append((descriptor, []))
    return sockets.count - 1
  }

  private static func set(_ option: Int32, _ value: [UInt8], on descriptor: Int32) -> Bool {
    setsockopt(descriptor, Int32(IPPROTO_IPV6), option, value, socklen_t(value.count)) == 0
  }
}
