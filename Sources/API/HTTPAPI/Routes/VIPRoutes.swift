internal import ClientProtocol
internal import ClientServices

/// Routes for this node's view of the cluster's virtual IP.
enum VIPRoutes {
  static let all = [
    Route(
      .get, "/v1/vip", "returns this node's [virtual IP (VIP)](../guides/VIRTUAL-IP.md) status",
      [.timeout], reporting: VIPReport.self
    ) { _, server, completion in
      server.port.fetchVIPReport(completion)
    } render: { result, _, _, response throws(ClientError) in
      response.json.write(try result.get())
    },
    Route(
      .get, "/v1/vip/history", "lists which nodes claimed the VIP, and when", [.timeout],
      reporting: VIPClaimHistory.self
    ) { _, server, completion in
      server.port.fetchVIPHistory(completion)
    } render: { result, _, _, response throws(ClientError) in
      response.json.write(try result.get())
    },
    Route(
      .post, "/v1/vip/announce", "makes the holder announce the VIP again", [.timeout], for: .root,
      reporting: VIPReport.self
    ) { _, server, completion in
      server.port.announceAddress(completion)
    } render: { result, _, _, response throws(ClientError) in
      response.json.write(try result.get())
    },
  ]
}
