internal import Determinism
package import Epochs
internal import KeyValueClient
internal import NetworkTypes
internal import NodeConfig
package import RaftTypes

// Nodes with intact disks can still fail to reach each other, if their addresses no longer match
// the membership.
extension RecoveryPlan {
  /// The nodes whose configured peer address differs from the one in the membership.
  package var moved: [(member: Member, listens: MemberEndpoints)] {
    copies.compactMap { copy in
      guard let member = membership.members[copy.node], let file = copy.configured,
        let peer = HostPort(file.peerAddress), Self.isElsewhere(peer, than: member.peerAddress)
      else { return nil }
      return (member, file)
    }
  }

  /// Whether the addresses clearly differ. A wildcard matches any host, and a host name may match
  /// any IP address.
  private static func isElsewhere(_ endpoint: HostPort, than address: String) -> Bool {
    guard let known = Endpoint(address) else { return true }
    let (configured, registered) = (IPAddress(endpoint.host), IPAddress(known.host))
    guard endpoint.port == known.port else { return true }
    guard configured?.isUnspecified != true, (configured == nil) == (registered == nil) else {
      return false
    }
    return configured != registered || (configured == nil && endpoint.host != known.host)
  }

  /// The command that records the members' new addresses. Members whose configuration is not
  /// available keep their old ones.
  package var addressCommand: String {
    let list = membership.members.values.map { member in
      let file = copies.first { $0.node == member.id }?.configured
      let isMoved = moved.contains { $0.member.id == member.id }
      let peer = isMoved ? file?.peerAddress : nil
      let client = isMoved ? file?.clientAddress : nil
      return "\(member.id.number)=\(peer ?? member.peerAddress)/\(client ?? member.clientAddress)"
    }
    return "kvctl recover address \(copies.map(\.directory).joined(separator: " ")) --members "
      + list.joined(separator: ",")
  }
}
