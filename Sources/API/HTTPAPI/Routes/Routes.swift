internal import BinaryCodec

/// Which routes exist, and which one a request takes.
enum Routes {
  static let table: [Route] =
    KeyRoutes.all + RangeRoutes.all + TransactionRoutes.all + WatchRoutes.all + LeaseRoutes.all
    + LockRoutes.all + ElectionRoutes.all + WebSessionRoutes.all + ClusterRoutes.all
    + EpochRoutes.all
    + MemberRoutes.all + JoinRoutes.all + SnapshotRoutes.all + AddressRoutes.all + ServiceRoutes.all
    + RightsRoutes.all + MomentRoutes.all + NodeRoutes.all + OpenAPIRoutes.all + EtcdRoutes.all

  /// Founding and recovery use these on nodes that have no leader, and so may not know the users.
  static let openToRootCertificate = [NodeRoutes.status, EpochRoutes.list, EpochRoutes.dismiss]

  /// Diagnosis and epoch dismissal need these on a restarted node that cannot catch up, so they
  /// accept the users in its snapshot.
  static let openWhileRewound: Set = [
    "GET /v1/status", "GET /v1/vip", "GET /v1/vip/history", "GET /v1/cluster/limits",
    "GET /v1/cluster/epochs", "GET /metrics",
  ]

  private static let keyPrefix: StaticString = "/v1/kv/"

  /// The route of a request, and what its path names, still percent-encoded.
  static func find(_ method: Method, _ path: Bytes) throws(Refusal) -> (Route, name: Bytes) {
    // HEAD is answered as GET without its body (RFC 9110, section 9.3.2).
    let wanted = method == .head ? Method.get : method
    let keyStart = keyPrefix.utf8CodeUnitCount
    if path.span.extracting(first: keyStart).isExactly(keyPrefix) {
      for route in KeyRoutes.all where route.method == wanted {
        if route.path.endsWithKey { return (route, path.dropFirst(keyStart)) }
        if let name = route.path.name(in: path) { return (route, name) }
      }
    } else {
      for route in table where route.method == wanted {
        if let name = route.path.name(in: path) { return (route, name) }
      }
    }
    guard let allow = allowed(at: path) else { throw Refusal(.noSuchRoute(meant(by: path))) }
    throw Refusal(.noSuchMethod(method.name, allow), allow: allow)
  }

  /// The path that was probably meant by one that has too many slashes, as it comes of joining an
  /// address and a path; nil when there is none.
  static func meant(by path: Bytes) -> String? {
    var plain: [UInt8] = []
    for segment in path.split(separator: UInt8(ascii: "/")) {
      plain += [UInt8(ascii: "/")] + segment
    }
    return allowed(at: plain[...]) == nil ? nil : String(decoding: plain, as: UTF8.self)
  }

  /// The methods that a path has, as the Allow header lists them; nil when it has none.
  static func allowed(at path: Bytes) -> String? {
    let isAny = path.elementsEqual("*".utf8)
    var methods: [String] = []
    for route in table where isAny || route.path.name(in: path) != nil {
      let more = route.method == .get ? ["GET", "HEAD"] : [route.method.name]
      for method in more where !methods.contains(method) { methods.append(method) }
    }
    return methods.isEmpty ? nil : (methods + ["OPTIONS"]).joined(separator: ", ")
  }
}
