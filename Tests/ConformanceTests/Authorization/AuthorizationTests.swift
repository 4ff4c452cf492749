import TestTraits
import Testing

@testable import EtcdAPI
@testable import HTTPAPI

/// Calls every route and method with too few permissions. A new route or method needs a probe.
@Suite("Authorization of every route and method", .realTime)
struct AuthorizationTests {
  private static let targets = APITarget.API.allCases.flatMap { api in
    (api == .grpc ? [false] : [false, true]).flatMap { usesHTTP2 in
      [true, false].map { APITarget(api: api, isSecure: true, isLeader: $0, usesHTTP2: usesHTTP2) }
    }
  }
  /// Concurrent writes share their disk syncs.
  private static let concurrency = 16

  @Test("nobody reads or changes what their permissions do not cover")
  func everyCall() async throws {
    let cluster = try await TestCluster(isSecure: true)
    do {
      try await PlantedData.prepare(cluster)
      for (round, target) in Self.targets.enumerated() {
        try await check(target, round: round, in: cluster)
      }
    } catch {
      Issue.record(error)
    }
    try await cluster.stop()
  }

  private func check(_ target: APITarget, round: Int, in cluster: TestCluster) async throws {
    let leader = try await cluster.leadership().leader
    let node = cluster.nodes[target.isLeader ? leader - 1 : leader % 3]
    let root = cluster.client("root", on: node).usingHTTP2(target.usesHTTP2)
    let data = try await PlantedData(by: root)
    try await eventually("the status reports the planted quota") {
      try await root.send("GET", "/v1/cluster").contains("quota_reached")
    }
    let probes =
      target.api == .v1
      ? AccessProbe.v1(data, endpoint: node.endpoint, round: round)
      : AccessProbe.etcd(data, round: round)
    expectCoverage(of: target.api, by: probes)
    try await send(probes.filter { $0.reveals != nil }, as: nil, root, target)

    // The writer comes last, because it deletes keys.
    for principal in Principal.allCases {
      let client = cluster.client(principal.rawValue, on: node).usingHTTP2(target.usesHTTP2)
      for areAllowed in [false, true] {
        let selected = probes.filter { ($0.allowed?.contains(principal) == true) == areAllowed }
        let before = try await PlantedData.state(seenBy: root, includesKeys: !areAllowed)
        try await send(selected, as: principal, client, target)
        let after = try await PlantedData.state(seenBy: root, includesKeys: !areAllowed)
        #expect(
          before == after, "\(principal) changed the state over \(target.testDescription)")
      }
    }
  }

  private func expectCoverage(of api: APITarget.API, by probes: [AccessProbe]) {
    let all = api == .v1 ? Routes.table.map(\.name) : RPCMethods.all.map(\.path)
    let missing = Set(all).subtracting(
      probes.compactMap { api == .v1 ? $0.route?.name : $0.rpc?.path })
    #expect(missing == [], "add an AccessProbe for each")
  }

  /// - Parameter principal: nil for root.
  private func send(
    _ probes: [AccessProbe], as principal: Principal?, _ client: V1Client, _ target: APITarget
  ) async throws {
    let failures = try await withThrowingTaskGroup(of: [String].self) { group in
      for lane in 0..<Self.concurrency {
        group.addTask {
          var failures: [String] = []
          for index in stride(from: lane, to: probes.count, by: Self.concurrency) {
            for exchange in try await probes[index].open(as: client, over: target.api) {
              let failure = try await verify(
                probes[index], exchange, as: principal, on: client.node)
              if let failure { failures.append("\(probes[index]): \(failure)") }
            }
          }
          return failures
        }
      }
      return try await group.reduce([], +)
    }
    let caller = principal?.rawValue ?? "root"
    for failure in failures { Issue.record("\(caller), \(target.testDescription): \(failure)") }
  }

  /// Returns what is wrong with the response, if anything.
  private func verify(
    _ probe: AccessProbe, _ exchange: ClientExchange, as principal: Principal?,
    on node: NodeConnectionPool
  ) async throws -> String? {
    let isAllowed = principal.map { probe.allowed?.contains($0) } ?? true
    let forbidden = principal?.forbidden ?? []
    let expected =
      isAllowed == true ? probe.reveals.flatMap { forbidden.contains($0) ? nil : $0 } : nil
    let response = try await exchange.wait { response -> BufferedResponse? in
      let hasBegun = probe.isStream && response.status == 200 && !response.body.isEmpty
      let isSufficient = hasBegun && (response.isDenial || expected.map(response.contains) != false)
      return response.isComplete || isSufficient ? response : nil
    }
    if response.isComplete { await node.reuse(exchange) } else { exchange.close() }
    let summary = "\(response.status) \(response.rejection?.message ?? response.text)".prefix(300)
    if let marker = forbidden.first(where: response.contains) {
      return "shows \(marker): \(summary)"
    }
    if let isAllowed, isAllowed == response.isDenial {
      return "\(isAllowed ? "denied" : "not denied"): \(summary)"
    }
    if let expected, !response.contains(expected) { return "lacks \(expected): \(summary)" }
    return nil
  }
}
