internal import BinaryCodec

/// The route table and request routing.
enum Routes {
  static let table: [Route] =
    KeyRoutes.all + RangeRoutes.all + TransactionRoutes.all + WatchRoutes.all
    + HistoryRoutes.all + LeaseRoutes.all
    + LockRoutes.all + ElectionRoutes.all + WebSessionRoutes.all + ClusterRoutes.all
    + RecoveryEpochRoutes.all
    + MemberRoutes.all + JoinRoutes.all + SnapshotRoutes.all + VIPRoutes.all
    + ServiceAddressRoutes.all + AddressPinRoutes.all
    + AuthRoutes.all + RevisionTimeRoutes.all + UsageRoutes.all + NodeRoutes.all + OpenAPIRoutes.all
    + EtcdRoutes.all

  /// Routes that always accept the root user's client certificate. Bootstrap and recovery call them
  /// on nodes that have no leader and may not have loaded any users.
  static let openToRootCertificate = [
    NodeRoutes.status, RecoveryEpochRoutes.list, RecoveryEpochRoutes.dismiss,
    AddressPinRoutes.forcePin, AddressPinRoutes.forceUnpin, ServiceAddressRoutes.localList,
    AddressPinRoutes.take, AddressPinRoutes.release, NodeRoutes.hostChecks, ClusterRoutes.cluster,
  ]

  /// Routes that stay available while a restarted node replays its log. During the replay, callers
  /// are authenticated against the users in the node's snapshot. Operators need these routes to
  /// diagnose a node that cannot catch up, or to make it ignore another recovery epoch (a cluster
  /// generation created by disaster recovery).
  static let openDuringLogReplay: Set = [
    "GET /v1/status", "GET /v1/vip", "GET /v1/vip/history", "GET /v1/cluster/limits",
    "GET /v1/cluster/epochs", "GET /metrics", "GET /v1/status/addresses", "GET /v1/status/checks",
  ]

  private static let keyPrefix: StaticString = "/v1/kv/"

  /// Returns the matching route and its path parameter, still percent-encoded.
  static func find(_ method: RequestMethod, _ path: Bytes) throws(HTTPRejection) -> (
    Route, name: Bytes
  ) {
    // HEAD is handled as GET without the response body (RFC 9110, section 9.3.2).
    let wanted = method == .head ? RequestMethod.get : method
    let keyStart = keyPrefix.utf8CodeUnitCount
    if path.span.extracting(first: keyStart).isExactly(keyPrefix) {
      for route in KeyRoutes.all where route.method == wanted {
        if route.path.endsWithKey { return (route, path.dropFirst(keyStart)) }
        if let name = route.path.match(in: path) { return (route, name) }
      }
    } else {
      for route in table where route.method == wanted {
        if let name = match(route, path) { return (route, name) }
      }
    }
    guard let allow = allowedMethods(at: path) else {
      if path.split(separator: UInt8(ascii: "/")).first?.elementsEqual("v2".utf8) == true {
        throw .etcdVersion2
      }
      throw HTTPRejection(.noSuchRoute(suggestedPath(for: path)))
    }
    throw HTTPRejection(.noSuchMethod(method.name, allow), allow: allow)
  }

  /// `/v1/leases/renew` is a route of its own, and never the lease "renew".
  private static func match(_ route: Route, _ path: Bytes) -> Bytes? {
    guard let name = route.path.match(in: path) else { return nil }
    return !name.isEmpty && path.elementsEqual("/v1/leases/renew".utf8) ? nil : name
  }

  /// Returns `path` without redundant slashes if that matches a route, otherwise nil. Extra slashes
  /// often come from joining a base URL and a path.
  static func suggestedPath(for path: Bytes) -> String? {
    var normalized: [UInt8] = []
    for segment in path.split(separator: UInt8(ascii: "/")) {
      normalized += [UInt8(ascii: "/")] + segment
    }
    return allowedMethods(at: normalized[...]) == nil
      ? nil : String(decoding: normalized, as: UTF8.self)
  }

  /// Returns the value of the Allow header for a path, or nil if no route matches.
  static func allowedMethods(at path: Bytes) -> String? {
    let isAny = path.elementsEqual("*".utf8)
    var methods: [String] = []
    for route in table where isAny || match(route, path) != nil {
      let more = route.method == .get ? ["GET", "HEAD"] : [route.method.name]
      for method in more where !methods.contains(method) { methods.append(method) }
    }
    return methods.isEmpty ? nil : (methods + ["OPTIONS"]).joined(separator: ", ")
  }
}
