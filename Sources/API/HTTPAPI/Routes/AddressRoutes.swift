/// The cluster's address, as this node knows it.
enum AddressRoutes {
  static let all = [
    Route(
      .get, "/v1/vip",
      "returns this node's [virtual IP (VIP)](../guides/VIRTUAL-IP.md) status",
      [.timeout]
    ) { _, server, response in response.json.write(server.port.addressReport) },
    Route(.get, "/v1/vip/history", "lists which nodes claimed the VIP, and when", [.timeout]) {
      _, server, response in
      response.json.write(server.port.addressLedger)
    },
    Route(
      .post, "/v1/vip/announce", "makes the holder announce the VIP again", [.timeout]
    ) { _, server, response in
      server.port.announceAddress()
      response.json.write(server.port.addressReport)
    },
  ]
}
