internal import ClientProtocol
internal import ClientServices
internal import ClusterHealth
internal import JSONText
internal import RaftTypes

/// Routes for cluster status, leadership, upgrades and limits.
enum ClusterRoutes {
  static let cluster = Route(
    .get, "/v1/cluster",
    """
    returns leader, term, VIP, nodes and the cluster's [`health`](HEALTH.md); streams changes \
    with `Accept: text/event-stream`
    """
  ) { request, limits throws(ClientError) in
    guard !request.fields.accepts.prefersEvents else {
      return .run { ClusterStatusStream(request, from: $0) }
    }
    return try fullStatus(request, limits)
  }

  static let all = [
    cluster,
    Route(
      .get, "/v1/cluster/leader", "returns `leader`, its `client` address and `term`",
      action: status { $0.json.writeLeader(of: $1) }),
    Route(
      .post, "/v1/cluster/leader/transfer",
      #"`{"to":3}` transfers leadership; without a body, to the best follower"#,
      action: transfer),
    Route(
      .get, "/v1/cluster/health",
      """
      `healthy` if writes work and would survive one more failure, otherwise 503. \
      Only reachable, caught-up voters count
      """,
      action: status { response, status in
        let assessment = ClusterAssessment(status)
        response.head.status = assessment.survivesFailure ? 200 : 503
        response.json.writeHealth(of: status, assessment)
      }),
    Route(
      .post, "/v1/cluster/upgrade",
      "raises the feature level after a [rolling upgrade](../guides/UPGRADING.md), and returns it",
      [.force], for: .root, action: upgrade),
    Route(.get, "/v1/cluster/limits", "returns this node's limits") { _, server, response in
      response.json.write(server.limits)
    },
  ]

  private static func upgrade(_ request: Request, _ limits: Limits) throws(ClientError)
    -> Route.Action
  {
    let level = try request.level("level")
    guard try !request.parameters.flag(.force),
      (FeatureLevel.durationUnits ... .newest).contains(level ?? .newest)
    else { return .submit(.raiseLevel(to: level), .level) }
    try request.validateHeaderOptions(for: nil)
    return try request.serve(limits) {
      (context, completion: @escaping Completion<ClientReply.Body>) in
      context.raiseLevelUnlessClientsBreak(to: level, completion)
    } render: { reply, response throws(ClientError) in
      try ReplyRenderer.level.render(reply, &response)
    }
  }

  /// Transfers leadership. A client at the virtual IP gets 202 (Accepted), because this node
  /// releases that address before the result is known.
  private static func transfer(_ request: Request, _ limits: Limits) throws(ClientError)
    -> Route.Action
  {
    let target = try request.number("to").map { NodeID($0) }
    guard request.isAtVirtualAddress else {
      return .submit(.transferLeadership(to: target), .transferred)
    }
    try request.validateHeaderOptions(for: nil)
    return try request.serve(limits) { (context, completion: @escaping Completion<NodeID?>) in
      context.transferLeadership(to: target) { result in
        completion(result == .failure(.interrupted) ? .success(nil) : result.map { $0 })
      }
    } render: { leader, response throws(ClientError) in
      if let leader {
        return try ReplyRenderer.transferred.render(.transferred(to: leader), &response)
      }
      response.head.status = 202
      response.json.beginObject()
      response.json.member("term", response.head.header.term.number)
      response.json.endObject()
    }
  }

  private static let fullStatus = status { $0.json.write($1) }

  /// Returns a handler that fetches the cluster status and renders it with `write`.
  private static func status(
    _ write: @escaping @Sendable (inout Response, ClusterStatus) -> Void
  ) -> @Sendable (Request, Limits) throws(ClientError) -> Route.Action {
    let renderer = ReplyRenderer(.other) { reply, response throws(ClientError) in
      guard case .status(let status) = reply else { throw .unexpectedReply }
      write(&response, status)
    }
    return { _, _ in .submit(.clusterStatus, renderer) }
  }
}

extension ReplyRenderer {
  fileprivate static let transferred = ReplyRenderer(.other) {
    reply, response throws(ClientError) in
    guard case .transferred(let node) = reply else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.member("leader", node.number)
    response.json.endObject()
  }
}

extension ReplyRenderer {
  fileprivate static let level = ReplyRenderer(.other) { reply, response throws(ClientError) in
    guard case .levelRaised(let level) = reply else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.member("level", UInt64(level.number))
    response.json.endObject()
  }
}

extension QueryParameter {
  fileprivate static let force = QueryParameter(
    "force", "upgrade even if clients may still send durations without a unit")
}

extension Request {
  fileprivate func level(_ name: String) throws(ClientError) -> FeatureLevel? {
    guard let number = try number(name) else { return nil }
    guard let code = UInt8(exactly: number), code > 0 else {
      throw .badRequest("unknown cluster feature level \(number)")
    }
    return FeatureLevel(code)
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ limits: Limits) {
    beginObject()
    member("key_bytes", UInt64(limits.keyBytes))
    member("value_bytes", UInt64(limits.valueBytes))
    member("transaction_operations", UInt64(limits.transactionOperations))
    member("body_bytes", UInt64(limits.bodyBytes))
    member("header_field_bytes", UInt64(limits.headerFieldBytes))
    member("header_bytes", UInt64(limits.headerBytes))
    member("header_count", UInt64(limits.headerCount))
    member("page_items", UInt64(limits.pageItems))
    member("page_items_most", UInt64(limits.maxPageItems))
    member("page_bytes", UInt64(limits.pageBytes))
    member("page_bytes_most", UInt64(limits.maxPageBytes))
    member("timeout_ms", UInt64(limits.timeoutMilliseconds))
    member("timeout_ms_most", UInt64(limits.maxTimeoutMilliseconds))
    member("connections", UInt64(limits.connections))
    member("pipelined", UInt64(limits.pipelined))
    member("in_flight", UInt64(limits.inFlight))
    member("in_flight_bytes", UInt64(limits.inFlightBytes))
    member("unsent_bytes", UInt64(limits.unsentBytes))
    member("unsent_bytes_of_all", UInt64(limits.totalUnsentBytes))
    endObject()
  }
}
