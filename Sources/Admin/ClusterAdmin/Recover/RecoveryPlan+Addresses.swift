internal import Determinism
internal import KeyValueClient
internal import NetworkTypes
package import NodeConfig
package import RaftTypes

// Disks can be whole and find nobody: their machines have other addresses than the membership says.
extension RecoveryPlan {
  /// Nodes that are configured to listen elsewhere than the others look for them.
  package var moved: [(member: Member, listens: NodeFile)] {
    copies.compactMap { copy in
      guard let member = membership.members[copy.node], let file = copy.configuration,
        Self.isElsewhere(file.peer, than: member.peerAddress)
      else { return nil }
      return (member, file)
    }
  }

  /// A wildcard listens everywhere, and a name may be either address.
  private static func isElsewhere(_ endpoint: HostPort, than address: String) -> Bool {
    guard let known = Endpoint(address) else { return true }
    let (here, there) = (IPAddress(endpoint.host), IPAddress(known.host))
    guard endpoint.port == known.port else { return true }
    guard here?.isUnspecified != true, (here == nil) == (there == nil) else { return false }
    return here != there || (here == nil && endpoint.host != known.host)
  }

  /// The command that tells the nodes where the members are; those that cannot be known here stand
  /// as they were.
  package var addressCommand: String {
    let list = membership.members.values.map { member in
      let file = copies.first { $0.node == member.id }?.configuration
      let isMoved = moved.contains { $0.member.id == member.id }
      let peer = isMoved ? file?.peer.description : nil
      let client = isMoved ? file?.client.description : nil
      return "\(member.id.number)=\(peer ?? member.peerAddress)/\(client ?? member.clientAddress)"
    }
    return "kvctl recover address \(copies.map(\.directory).joined(separator: " ")) --members "
      + list.joined(separator: ",")
  }
}
