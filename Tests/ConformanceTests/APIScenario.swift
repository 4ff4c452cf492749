import Testing

/// One cell of the test matrix.
struct APITarget: CustomTestStringConvertible {
  enum API: CaseIterable { case v1, gateway, grpc }

  let api: API
  let isSecure: Bool
  let isLeader: Bool
  /// Whether requests other than gRPC calls use HTTP/2.
  var usesHTTP2 = false

  static let all =
    API.allCases.flatMap { api in
      [false, true].flatMap { isSecure in
        [true, false].map { APITarget(api: api, isSecure: isSecure, isLeader: $0) }
      }
    }
    + [API.v1, .gateway].map {
      APITarget(api: $0, isSecure: true, isLeader: false, usesHTTP2: true)
    }
  static let v1 = all.filter { $0.api == .v1 }
  static let etcd = all.filter { $0.api != .v1 }
  static let secure = all.filter(\.isSecure)

  var testDescription: String {
    "\(api), \(isSecure ? "TLS" : "plain"), \(isLeader ? "leader" : "follower")"
      + (usesHTTP2 ? ", HTTP/2" : "")
  }

  /// Runs a scenario, retrying it if an election interfered, and then checks for leaks.
  func run(_ body: (APIScenario) async throws -> Void) async throws {
    let cluster = try #require(TestCluster.running.first { $0.isSecure == isSecure })
    for attempt in 1...3 {
      let (leader, term) = try await cluster.leadership()
      let node = cluster.nodes[isLeader ? leader - 1 : leader % 3]
      do {
        try await body(APIScenario(target: self, cluster: cluster, node: node, leader: leader))
        break
      } catch let error as ResponseError where error.isTransient && attempt < 3 {
        guard try await cluster.leadership().term != term else { throw error }
      }
    }
    try await cluster.checkForLeaks()
  }
}

/// The clients and names of one run. The scenarios themselves are in extensions.
struct APIScenario: Sendable {
  let target: APITarget
  let cluster: TestCluster
  let node: NodeConnectionPool
  let leader: Int
  let name: String

  init(target: APITarget, cluster: TestCluster, node: NodeConnectionPool, leader: Int) {
    (self.target, self.cluster, self.node, self.leader) = (target, cluster, node, leader)
    name = cluster.uniqueName()
  }

  var prefix: String { "app/\(name)/" }
  var http: V1Client { cluster.client("app", on: node).usingHTTP2(target.usesHTTP2) }
  var rootHTTP: V1Client { cluster.client("root", on: node).usingHTTP2(target.usesHTTP2) }
  var client: any APIClient { adapter(http) }
  var root: any APIClient { adapter(rootHTTP) }
  var etcd: EtcdClient { etcdAdapter(http) }
  var rootEtcd: EtcdClient { etcdAdapter(rootHTTP) }
  /// A follower other than `node`.
  var otherFollower: Int { (leader + 1) % 3 + 1 }

  func adapter(_ http: V1Client) -> any APIClient { target.api == .v1 ? http : etcdAdapter(http) }

  func etcdAdapter(_ http: V1Client) -> EtcdClient {
    EtcdClient(http: http, usesGRPC: target.api == .grpc)
  }

  /// Expects the error code `v1` from /v1, or a message ending in `etcd` from etcd's API.
  func expectRejection(
    v1: String = "", etcd: String = "?", at location: SourceLocation = #_sourceLocation,
    _ body: () async throws -> Any?
  ) async throws {
    do {
      let result = try await body()
      Issue.record("not rejected: \(String(describing: result))", sourceLocation: location)
    } catch let error as ResponseError where !error.isTransient {
      let matches = target.api == .v1 ? error.code == v1 : error.message.hasSuffix(etcd)
      #expect(matches, "\(error)", sourceLocation: location)
    }
  }

  func expectDenial(
    at location: SourceLocation = #_sourceLocation, _ body: () async throws -> Any?
  ) async throws {
    try await expectRejection(
      v1: "permission_denied", etcd: "etcdserver: permission denied", at: location, body)
  }
}

extension StreamingResponse where Element == [String] {
  /// The next `count` events, however they are batched.
  func take(_ count: Int) async throws -> [String] {
    var events: [String] = []
    while events.count < count { events += try await next() }
    return events
  }
}
