package import AdminSupport
package import KeyValueClient
internal import NodeConfig
package import RaftTypes

/// The members of a cluster on the command line: `1=10.0.0.1:7380/10.0.0.1:7379,2=…`.
package struct MemberList: Equatable {
  /// One member and its addresses.
  package struct Member: Equatable {
    package let id: UInt64
    package let peer: Endpoint
    package let client: Endpoint
  }

  /// The members, in ascending order of ID. Never empty.
  package let members: [Member]

  package init(_ text: String) throws(CommandFailure) {
    var members: [Member] = []
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      let trimmed = part.drop { $0 == " " }
      let sides = trimmed.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      let addresses =
        sides.count == 2
        ? sides[1].split(separator: "/", omittingEmptySubsequences: false) : []
      guard sides.count == 2, addresses.count == 2, let id = UInt64(sides[0].trimmingPrefix("n")),
        id > 0,
        let peer = Endpoint(addresses[0]), let client = Endpoint(addresses[1])
      else {
        throw CommandFailure(
          "'\(trimmed)' is not a valid member: use ID=PEER/CLIENT, as in "
            + "1=10.0.0.1:7380/10.0.0.1:7379", status: .usage)
      }
      members.append(Member(id: id, peer: peer, client: client))
    }
    let addresses = members.flatMap { [$0.peer, $0.client] }
    guard Set(members.map(\.id)).count == members.count,
      Set(addresses).count == addresses.count
    else {
      throw CommandFailure(
        """
        --members contains a duplicate ID or address; each ID, peer address and client \
        address may appear only once
        """, status: .usage)
    }
    self.members = members.sorted { $0.id < $1.id }
  }

  func files(virtualAddress: Endpoint? = nil, users: ListenUsers? = nil) -> [BasicNodeConfiguration]
  {
    members.map {
      BasicNodeConfiguration(
        id: $0.id, client: $0.client.hostPort, peer: $0.peer.hostPort,
        virtualAddress: virtualAddress?.hostPort, users: users)
    }
  }

  package var endpoints: [MemberEndpoints] {
    members.map {
      MemberEndpoints(
        id: NodeID($0.id), peerAddress: $0.peer.description, clientAddress: $0.client.description)
    }
  }

  /// The canonical text form of the list.
  package var text: String {
    members.map { "\($0.id)=\($0.peer)/\($0.client)" }.joined(separator: ",")
  }
}
