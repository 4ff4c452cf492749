internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// The routes that show who uses the cluster, and that limit it with quotas.
enum UsageRoutes {
  static let all = [
    Route(
      .get, "/v1/usage",
      "keys, bytes and history under a prefix, by its next segment and largest first",
      [.prefix, .rowLimit, .consistency]
    ) { request, limits throws(ClientError) in
      let (prefix, limit) = (request.parameters[.prefix] ?? [], try request.rowLimit())
      return try request.read(limits) { node, completion in
        node.fetchUsage(of: prefix, limit: limit, for: request.caller, completion)
      } render: { (usage: StorageUsage, response) in
        response.json.write(usage)
      }
    },
    Route(
      .get, "/v1/usage/clients",
      "this node's users and addresses, busiest first; only `root` sees other users", [.rowLimit]
    ) { request, server, response throws(ClientError) in
      response.json.write(try server.clients(visibleTo: request).prefix(request.rowLimit()))
    },
    Route(
      .get, "/v1/quotas", "lists the quotas on prefixes that the caller may read, with their use",
      [.consistency]
    ) { request, limits throws(ClientError) in
      try request.read(limits) { node, completion in
        node.fetchQuotas(for: request.caller, completion)
      } render: { (quotas: [QuotaUsage], response) in
        response.json.write(quotas)
      }
    },
    Route(
      .put, "/v1/quotas", "sets the quota of `prefix`, replacing any earlier one",
      [.prefix, .quotaSize, .quotaKeys, .warnOnly], for: .root
    ) { request, _ throws(ClientError) in
      let quota = Quota(
        prefix: try request.quotaPrefix(), size: try request.parameters.number(.quotaSize),
        keys: try request.parameters.number(.quotaKeys),
        warnsOnly: try request.parameters.flag(.warnOnly))
      guard !quota.isUnlimited else {
        throw .badRequest("a quota needs the query parameter size or keys, or both")
      }
      return .write(.quota(quota), .quotaChange)
    },
    Route(.delete, "/v1/quotas", "removes the quota of `prefix`, if any", [.prefix], for: .root) {
      request, _ throws(ClientError) in
      .write(.quota(Quota(prefix: try request.quotaPrefix())), .quotaChange)
    },
  ]
}

extension Request {
  fileprivate func rowLimit() throws(ClientError) -> Int {
    let limit = try parameters.number(.rowLimit) ?? Limits.usageRows.standard
    guard 1...Limits.usageRows.maximum ~= limit else {
      throw .badRequest("limit must be from 1 to \(Limits.usageRows.maximum)")
    }
    return Int(limit)
  }

  fileprivate func quotaPrefix() throws(ClientError) -> Bytes {
    guard let prefix = parameters[.prefix] else {
      throw .badRequest("the query parameter prefix is missing; leave it empty for all keys")
    }
    return prefix
  }

  /// Reads the local store once it is as current as the request demands.
  fileprivate func read<Value: Sendable>(
    _ limits: Limits,
    _ fetch: @escaping (any HTTPNodeDelegate, @escaping Completion<Value>) -> Void,
    render: @escaping AsyncOperationResponder<Value>.Renderer
  ) throws(ClientError) -> Route.Action {
    let (consistency, timeout) = (try consistency(), try timeout(limits))
    return .run { server in
      let start: AsyncOperationResponder<Value>.StartFunction = { context, completion in
        context.submit(.examine(.keys([]), consistency)) { reply in
          if case .failed(let error) = reply.body { return completion(.failure(error)) }
          fetch(server.port) { if !context.isEnded { completion($0) } }
        }
      }
      return AsyncOperationResponder(
        self, on: server, timeout: timeout, isLongRunning: false, start,
        render)
    }
  }
}

extension HTTPServer {
  func clients(visibleTo request: Request) -> [ClientUsage] {
    guard let caller = request.caller, services.authenticator?.isRoot(caller) == false else {
      return group.accounts.usage
    }
    return [request.account.usage]
  }
}

extension ReplyRenderer {
  fileprivate static let quotaChange = ReplyRenderer(.other) {
    reply, response throws(ClientError) in
    _ = try reply.result()
    response.json.beginObject()
    response.json.member("done", true)
    response.json.endObject()
  }
}
