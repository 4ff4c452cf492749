extension TestNetworkTopology {
  /// The namespace that contains the bridges.
  static var bridges: NetworkNamespace { NetworkNamespace(named: bridgeNamespace) }

  /// The lab's network namespaces that currently exist.
  static var present: [NetworkNamespace] {
    allNamespaces.map(NetworkNamespace.init(named:)).filter(\.exists)
  }

  /// Creates the whole network. A host's namespace may already exist, without eth0 and eth1.
  func build() throws(HarnessError) {
    let bridges = try NetworkNamespace.create(named: Self.bridgeNamespace)
    for bridge in [Self.publicBridge, Self.privateBridge] { try bridges.addBridge(bridge) }
    try bridges.connect(
      .create(named: Self.client), port: "pub-cl", bridge: Self.publicBridge, mac: Self.clientMAC,
      addresses: [Self.clientAddress + "/24"])
    try bridges.connect(
      .create(named: Self.observer), port: "pub-ob", bridge: Self.publicBridge,
      mac: Self.observerMAC, addresses: [Self.observerAddress + "/24"])
    for number in hosts {
      let host = try NetworkNamespace.create(named: Self.host(number))
      try bridges.connect(
        host, port: Self.publicPort(number), bridge: Self.publicBridge,
        mac: Self.hardwareAddress(number), addresses: [Self.publicAddress(number) + "/24"])
      try bridges.connect(
        host, port: Self.privatePort(number), bridge: Self.privateBridge, interface: "eth1",
        mac: "02:00:0a:4e:00:1\(number)", addresses: [Self.privateAddress(number) + "/24"])
    }
  }
}
