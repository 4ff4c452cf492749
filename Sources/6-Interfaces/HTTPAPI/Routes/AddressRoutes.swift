/// The cluster's address, as this node knows it.
enum AddressRoutes {
  static let all = [
    Route(
      .get, "/v1/vip",
      "this node's standing to the cluster's address ([VIRTUAL-IP.md](../guides/VIRTUAL-IP.md))",
      [.timeout]
    ) { _, server, response in response.json.write(server.port.addressReport) },
    Route(.get, "/v1/vip/history", "who claimed the address, and when", [.timeout]) {
      _, server, response in
      response.json.write(server.port.addressLedger)
    },
    Route(
      .post, "/v1/vip/announce", "the holder announces the address again", [.timeout]
    ) { _, server, response in
      server.port.announceAddress()
      response.json.write(server.port.addressReport)
    },
  ]
}
