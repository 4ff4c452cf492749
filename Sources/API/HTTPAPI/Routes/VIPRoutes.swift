/// Routes for this node's view of the cluster's virtual IP.
enum VIPRoutes {
  static let all = [
    Route(
      .get, "/v1/vip",
      "returns this node's [virtual IP (VIP)](../guides/VIRTUAL-IP.md) status",
      [.timeout]
    ) { _, server, response in response.json.write(server.port.vipReport) },
    Route(.get, "/v1/vip/history", "lists which nodes claimed the VIP, and when", [.timeout]) {
      _, server, response in
      response.json.write(server.port.vipClaimHistory)
    },
    Route(
      .post, "/v1/vip/announce", "makes the holder announce the VIP again", [.timeout]
    ) { _, server, response in
      server.port.announceAddress()
      response.json.write(server.port.vipReport)
    },
  ]
}
