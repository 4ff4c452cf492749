internal import ClientProtocol
internal import ClientServices
internal import JSONText
internal import RaftTypes

/// Routes that this node serves locally, without contacting the cluster.
enum NodeRoutes {
  static let status = Route(
    .get, "/v1/status", "returns this node's role, indexes, lag, disk and checks", [.timeout],
    reporting: NodeHealth.self
  ) { _, server, completion in
    server.port.fetchHealth(completion)
  } render: { result, request, _, response throws(ClientError) in
    let health = try result.get()
    // Include the cluster bootstrap state only for the root user's client certificate, because the
    // state contains the root password hash.
    let founding = request.credential == .rootCertificate ? health.foundingState : nil
    response.json.write(health, founding: founding)
  }

  static let hostChecks = Route(
    .get, "/v1/status/checks",
    "runs this node's tests for [`kvctl doctor`](HEALTH.md#doctor); takes up to 3 s",
    reporting: [HostCheck].self
  ) { _, server, completion in
    server.port.checkHost(completion)
  } render: { result, _, _, response throws(ClientError) in
    response.json.write(try result.get())
  }

  private struct ProbeResult {
    let isPassed: Bool
    let checks: [NodeHealth.Check]

    init(_ checks: [NodeHealth.Check], isPassed: Bool? = nil) {
      self.checks = checks
      self.isPassed = isPassed ?? checks.allSatisfy(\.isPassed)
    }
  }

  /// Creates a probe, which fails if the node does not respond.
  /// - Parameter fetch: Its result is nil if the request names an unknown check.
  private static func probe(
    _ path: String, _ summary: String, fetch: @escaping NodeQueryResponder<ProbeResult?>.Fetch
  ) -> Route {
    Route(
      .get, path, summary, [.verbose], for: .anonymous, reporting: ProbeResult?.self, fetch: fetch
    ) { result, request, _, response throws(ClientError) in
      let verbose = try request.parameters.flag(.verbose)
      switch result {
      case .success(nil): throw .noSuchCheck
      case .success(let probe?): response.probe(probe.isPassed, probe.checks, verbose: verbose)
      case .failure(let error):
        let check = NodeHealth.Check(name: "running", isPassed: false, detail: error.message)
        response.probe(false, [check], verbose: verbose)
      }
    }
  }

  private static func fetchReadinessCheck(
    _ request: Request, _ server: HTTPServer, _ completion: @escaping Completion<ProbeResult?>
  ) {
    let name = String(decoding: request.key, as: UTF8.self)
    server.port.fetchIsHolder(of: name) { result in
      guard case .success(nil) = result else {
        return completion(result.map { ProbeResult([.init(name: name, isPassed: $0 == true)]) })
      }
      server.port.fetchHealth { result in
        let checks = result.map { $0.checks(named: name) }
        completion(checks.map { $0.isEmpty ? nil : ProbeResult($0) })
      }
    }
  }

  /// The metrics, with the quotas and backend prefixes that the caller may read.
  private typealias Scrape = (NodeMetrics, [QuotaUsage], [String])

  private static func fetchScrape(
    _ request: Request, _ server: HTTPServer, _ completion: @escaping Completion<Scrape>
  ) {
    server.port.fetchMetrics { result in
      guard case .success(let metrics) = result else {
        return completion(result.map { ($0, [], []) })
      }
      let balancers = (metrics.addresses ?? []).flatMap(\.entry.service.options.balancers)
      // Omit quotas and prefixes if fetching them fails, as it may while the log is replayed.
      server.port.fetchQuotas(for: request.caller) { quotas in
        server.port.fetchReadable(among: balancers.compactMap(\.prefix), for: request.caller) {
          completion(.success((metrics, (try? quotas.get()) ?? [], (try? $0.get()) ?? [])))
        }
      }
    }
  }

  static let all: [Route] = [
    status, hostChecks,
    probe("/livez", "liveness probe: 200 while the process is working") { _, server, completion in
      server.port.fetchHealth { result in
        completion(result.map { ProbeResult($0.checks, isPassed: $0.isAlive) })
      }
    },
    probe(
      "/readyz",
      """
      readiness probe: 200 while the node knows a leader and has applied everything that leader \
      committed
      """
    ) { _, server, completion in
      server.port.fetchHealth { result in
        completion(result.map { ProbeResult($0.checks, isPassed: $0.isReady) })
      }
    },
    probe("/livez/{check}", "etcd's liveness check `serializable_read`") {
      request, server, completion in
      let name = "serializable_read"
      guard request.key.elementsEqual(name.utf8) else { return completion(.success(nil)) }
      server.port.fetchHealth { result in
        completion(result.map { ProbeResult([.init(name: name, isPassed: $0.isAlive)]) })
      }
    },
    probe(
      "/readyz/{check}",
      """
      one check of `/readyz?verbose`, or etcd's `data_corruption`, `serializable_read`, \
      `linearizable_read` or `non_learner`. For `vip` or a service address: 200 only on a \
      healthy holder
      """, fetch: fetchReadinessCheck),
    Route(.get, "/metrics", "Prometheus metrics", reporting: Scrape.self, fetch: fetchScrape) {
      result, request, server, response throws(ClientError) in
      let (metrics, quotas, readable) = try result.get()
      var page = MetricsPage()
      (metrics.http ?? server.metricsSnapshot).write(to: &page)
      page.write(server.clients(visibleTo: request), quotas)
      if let addresses = metrics.addresses { page.writeBackends(of: addresses, readable: readable) }
      response.body((metrics.text + page.bytes)[...], .metrics)
    },
    Route(.get, "/", "lists routes and parameters; browsers get the dashboard", for: .anonymous) {
      request, _, response in
      if request.fields.accepts.prefersHTML {
        response.render(.page)
      } else {
        response.json.writeRoutes()
      }
    },
    Route(.get, "/dashboard/{file}", "the dashboard's static files", for: .anonymous) {
      request, _, response throws(ClientError) in
      guard let file = DashboardFile(named: request.key) else {
        throw ClientError(
          .notFound, "the dashboard has no such file", outcome: .notApplied, retryable: false)
      }
      response.render(file)
    },
  ]
}

extension NodeHealth {
  /// Returns the readiness checks selected by `name`, which is either one of Quoin's check names or
  /// one of etcd's.
  fileprivate func checks(named name: String) -> [Check] {
    let names: [String]
    switch name {
    case "non_learner": return [Check(name: name, isPassed: status.memberStatus == .voter)]
    case "data_corruption": names = ["state"]
    case "serializable_read": names = isReplayingLog ? ["caught_up", "state"] : ["state"]
    case "linearizable_read": names = ["leader", "caught_up", "state"]
    case _: return checks.filter { $0.name == name }
    }
    // Fall back to overall readiness if none of the checks exist, as on a node that is still
    // waiting for its initial data.
    let found = checks.filter { names.contains($0.name) }
    return found.isEmpty ? [Check(name: name, isPassed: isReady)] : found
  }
}

extension ClientError {
  fileprivate static let noSuchCheck = ClientError(
    .notFound, "unknown check; GET / lists the available checks", outcome: .notApplied,
    retryable: false)
}

extension Response {
  /// Renders `ok`, or `failed` with status 503. With `verbose`, a line for each check comes first.
  fileprivate mutating func probe(_ isPassed: Bool, _ checks: [NodeHealth.Check], verbose: Bool) {
    var text = ""
    if verbose {
      for check in checks {
        let detail = check.detail.isEmpty ? "" : ": \(check.detail)"
        text += "[\(check.isPassed ? "+" : "-")] \(check.name)\(detail)\n"
      }
    }
    text += isPassed ? "ok\n" : "failed\n"
    head.status = isPassed ? 200 : 503
    body(Array(text.utf8)[...], .text)
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ condition: NodeHealth, founding: String?) {
    beginObject()
    member("alive", condition.isAlive)
    member("ready", condition.isReady)
    name("leader")
    if let leader = condition.leader {
      beginObject()
      member("id", leader.id.number)
      member("client", leader.client)
      endObject()
    } else {
      null()
    }
    member("disk", condition.disk.description)
    member("oldest_revision", condition.oldestRevision.number)
    writeMembers(of: condition.cluster)
    if let founding { member("founding", founding) }
    member("empty", condition.cluster == nil)
    let status = condition.status
    member("lag", UInt64(condition.lag))
    name("node")
    write(status)
    name("checks")
    beginArray()
    for check in condition.checks {
      beginObject()
      member("name", check.name)
      member("passed", check.isPassed)
      member("detail", check.detail)
      endObject()
    }
    endArray()
    endObject()
  }

  /// Writes the route index: `routes` has one line per route, and `reference` describes each route
  /// and its parameters.
  fileprivate mutating func writeRoutes() {
    beginObject()
    member("service", "quoin")
    name("routes")
    beginArray()
    for route in Routes.table {
      let parameters = route.parameters.map(\.name).joined(separator: "&")
      let query = parameters.isEmpty ? "" : "?" + parameters
      value("\(route.method.name) \(route.path)\(query)")
    }
    endArray()
    name("reference")
    beginArray()
    for route in Routes.table { write(route) }
    endArray()
    endObject()
  }

  private mutating func write(_ route: Route) {
    beginObject()
    member("method", route.method.name)
    member("path", route.path.description)
    member("summary", route.summary)
    name("parameters")
    beginArray()
    for parameter in route.parameters {
      beginObject()
      member("name", parameter.name)
      member("summary", parameter.summary)
      endObject()
    }
    endArray()
    endObject()
  }
}
