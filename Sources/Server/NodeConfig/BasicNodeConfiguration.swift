package import NetworkTypes

/// The subset of node.yaml with a node's ID, data directory and listen addresses.
package struct BasicNodeConfiguration: Equatable, Sendable {
  package static let name = ConfigurationFile.name

  package var id: UInt64
  /// The data directory, or nil to use the directory that contains node.yaml.
  package var data: String?
  package var client: HostPort
  package var peer: HostPort
  /// The host at which others reach the node, if it is not the one that it listens on.
  package var name: String?
  /// The loopback virtual IP and port of a single-host cluster, if configured.
  package var virtualAddress: HostPort?
  /// Nil if the file does not say. `kvctl cluster up` then makes the choice.
  package var users: ListenUsers?

  /// The addresses in the membership.
  package var advertised: (client: HostPort, peer: HostPort) {
    (client.at(name), peer.at(name))
  }

  /// Whether only this machine can reach the node's addresses.
  package var isOnLoopback: Bool {
    [client, peer, virtualAddress].compactMap(\.self).allSatisfy {
      IPAddress($0.host)?.isLoopback ?? ($0.host == "localhost")
    }
  }

  /// The contents of node.yaml for a new node.
  package var text: String {
    var text = """
      # kvnode's configuration; flags and QUOIN_… variables win over it. The data lies beside it.
      node:
        id: \(id)
      listen:
        client: "\(client)"
        peer: "\(peer)"

      """
    if let users { text += "  users: \(users.rawValue)\n" }
    if let virtualAddress {
      text += """
        vip:
          address: "\(virtualAddress)"
          mode: loopback

        """
    }
    return text + """
      profile: lan
      history:
        keep: 24h, 1000000

      """
  }

  /// This node's ID, data directory and addresses.
  package var values: [(key: ConfigurationKey, value: String)] {
    [
      (.nodeID, "\(id)"), (.nodeData, data ?? ""), (.listenClient, "\(client)"),
      (.listenPeer, "\(peer)"),
    ] + (name.map { [(.nodeName, $0)] } ?? [])
  }

  /// Nil if the ID or a listen address is missing or invalid.
  package init?(_ file: ConfigurationFile) {
    func address(_ key: ConfigurationKey) -> HostPort? {
      file[key].flatMap(HostPort.init(setting:))
    }
    guard let id = file[.nodeID].flatMap({ UInt64($0) }), let client = address(.listenClient),
      let peer = address(.listenPeer)
    else { return nil }
    // In `interface` and `command` mode, `vip.address` has no port. Do not parse it as `host:port`,
    // which would mistake the last group of an IPv6 address for a port.
    let hasPort = !["interface", "command"].contains(file[.vipMode])
    self.init(
      id: id, data: file[.nodeData].flatMap { $0.isEmpty ? nil : $0 }, client: client, peer: peer,
      virtualAddress: hasPort ? address(.vipAddress) : nil,
      users: file[.listenUsers].flatMap(ListenUsers.init))
    name = file[.nodeName].flatMap { $0 == client.host ? nil : $0 }
  }

  package init(
    id: UInt64, data: String? = nil, client: HostPort, peer: HostPort,
    virtualAddress: HostPort? = nil, users: ListenUsers? = nil
  ) {
    self.id = id
    self.data = data
    self.client = client
    self.peer = peer
    self.virtualAddress = virtualAddress
    self.users = users
  }
}

extension BasicNodeConfiguration {
  /// A node on a dedicated host, with the standard ports by default.
  package init(_ id: UInt64, on host: String, clientPort: UInt16 = 7379, peerPort: UInt16 = 7380) {
    self.init(
      id: id, client: HostPort(host: host, port: clientPort),
      peer: HostPort(host: host, port: peerPort))
  }
}
