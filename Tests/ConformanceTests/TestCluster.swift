import Foundation
import Logging
import NIOConcurrencyHelpers
import QuoinServer
import Testing

import class ClusterHarness.TemporaryDirectory

/// Three nodes that all scenarios share.
final class TestCluster: Sendable {
  @TaskLocal static var running: [TestCluster] = []

  static let rootPassword = "root-s3cret"
  static let userPassword = "app-s3cret"
  /// The user `app` may use this many locks, each through a permission on `NAME/` alone.
  private static let lockCount = 40

  let directory: String
  let isSecure: Bool
  let nodes: [NodeConnectionPool]
  private let scratch: TemporaryDirectory
  private let embedded: EmbeddedCluster
  private let tokens = NIOLockedValueBox<[String: String]>([:])
  private let names = NIOLockedValueBox(0)
  private let locks = NIOLockedValueBox(0)

  var auditFile: String { directory + "/audit.log" }

  init(isSecure: Bool) async throws {
    self.isSecure = isSecure
    scratch = try TemporaryDirectory()
    directory = scratch.path
    // With the timeouts of `wan`, a busy machine rarely causes an election.
    var settings = ["profile": "wan", "io.threads": "3", "vip.guard": directory + "/vipguard.sock"]
    if isSecure { settings["audit.file"] = directory + "/audit.log" }
    let embedded = try await EmbeddedCluster.start(
      directory: directory + "/cluster", nodes: 3, rootPassword: isSecure ? Self.rootPassword : nil,
      settings: settings, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    self.embedded = embedded
    nodes = try zip(1..., embedded.endpoints).map {
      try NodeConnectionPool(id: $0, endpoint: $1, caFile: embedded.caCertificateFile)
    }
    if isSecure { try await addUser() }
  }

  func stop() async throws {
    for node in nodes { await node.disconnect() }
    try await embedded.stop()
  }

  func client(_ user: String, on node: NodeConnectionPool) -> V1Client {
    V1Client(node: node, token: tokens.withLockedValue { $0[user] })
  }

  func logIn(_ user: String, _ password: String) async throws {
    let login = try await V1Client(node: nodes[0])
      .call("POST", "/v1/login", ["user": user, "password": password])
    #expect(Double(login.end_ms.int) / 1000 > Date().timeIntervalSince1970)
    tokens.withLockedValue { $0[user] = login.token.text }
  }

  func uniqueName() -> String { "name-\(Self.next(names))" }

  func uniqueLock() -> String { "lock-\(Self.next(locks))" }

  private static func next(_ counter: NIOLockedValueBox<Int>) -> Int {
    counter.withLockedValue { count in
      count += 1
      return count
    }
  }

  private func addUser() async throws {
    try await logIn("root", Self.rootPassword)
    let root = client("root", on: nodes[0])
    try await root.call("POST", "/v1/roles", ["name": "app"])
    let prefixes =
      ["app/", "websessions/", "websessions-of/"] + (1...Self.lockCount).map { "lock-\($0)/" }
    let permissions =
      prefixes.map { ($0, "readwrite") } + [("readonly/", "read"), ("writeonly/", "write")]
    for (prefix, access) in permissions {
      try await root.call("POST", "/v1/roles/app/permit", ["prefix": prefix, "access": access])
    }
    try await root.call(
      "POST", "/v1/users", ["name": "app", "password": Self.userPassword, "roles": ["app"]])
    try await logIn("app", Self.userPassword)
  }

  /// Waits until all nodes are ready and agree on the leader.
  func leadership() async throws -> (leader: Int, term: Int) {
    try await poll("a leader") {
      let all = try await statuses()
      let (leader, term) = (all[0].leader.id.int, all[0].node.term.int)
      let agree = all.allSatisfy {
        $0.ready.isTrue && $0.leader.id.int == leader && $0.node.term.int == term
      }
      return agree && leader != 0 ? (leader, term) : nil
    }
  }

  /// Revokes all leases. Then no request or watch may be open, and the log must stop growing.
  func checkForLeaks() async throws {
    let root = client("root", on: nodes[0])
    let gauges = ["quoin_requests_open", "quoin_watches", "quoin_http_requests_in_flight"]
    for node in nodes {
      var lines: [Substring] = []
      try await eventually("no leak on node \(node.id): \(lines)") {
        let page = try await client("root", on: node).send("GET", "/metrics").body
        lines = page.split(separator: 10)
          .filter { line in gauges.contains { line.starts(with: "\($0) ".utf8) } }
          .map { Substring(decoding: $0, as: UTF8.self) }
        return lines.count == gauges.count && lines.allSatisfy { $0.hasSuffix(" 0") }
      }
    }
    for lease in try await root.leases() {
      do {
        try await root.revoke(lease)
      } catch let error as ResponseError where error.code == "lease_not_found" {}
    }
    var (last, repeats) = ([Int](), 0)
    try await eventually("the log stops growing: \(last)") {
      let indexes = try await statuses().map(\.node.last_index.int)
      repeats = indexes == last && Set(indexes).count == 1 ? repeats + 1 : 0
      last = indexes
      return repeats == 3
    }
    #expect(try await root.leases() == [])
  }

  private func statuses() async throws -> [JSON] {
    var all: [JSON] = []
    for node in nodes { all.append(try await client("root", on: node).call("GET", "/v1/status")) }
    return all
  }
}

/// Runs a plain and a secure cluster for as long as the suite runs.
struct SharedClustersTrait: SuiteTrait, TestScoping {
  func provideScope(
    for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
  ) async throws {
    let starts = [false, true].map { isSecure in Task { try await TestCluster(isSecure: isSecure) }
    }
    var result = Result<Void, any Error>.success(())
    do {
      let clusters = try await [starts[0].value, starts[1].value]
      try await TestCluster.$running.withValue(clusters, operation: function)
    } catch {
      result = .failure(error)
    }
    for start in starts { try await (try? start.value)?.stop() }
    try result.get()
  }
}
