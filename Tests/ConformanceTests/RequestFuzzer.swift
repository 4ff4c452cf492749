import Foundation
import TestTraits
import Testing

@testable import EtcdAPI
@testable import HTTPAPI

/// Sends seeded malformed requests to every route or method. They do not count for coverage.
///
/// No value names a member, a host or the user `root`, so a request that happens to be valid does
/// no harm to the cluster.
struct RequestFuzzer {
  private static let rounds = TestLength.choose(3, long: 6)
  private static let numbers = [0, -1, 99, Int.max, Int.min]
  private static let values =
    numbers.map { "\($0)" } + [#""""#, #""\u0000""#, #""-1s""#, "[[]]", "{}", "true", "1e999"]
  private static let urlValues =
    [
      "0", "-1", "99", "%00", "%ff", "%", "18446744073709551615",
      String(repeating: "k", count: 5000),
    ]
  private static let brokenBodies = ["{", "[]", "\u{0}", #"{"a":"\ud800"#, "nul"]

  private let scenario: APIScenario
  private var state: UInt64

  init(_ scenario: APIScenario) {
    self.scenario = scenario
    state = scenario.target.isSecure ? 1 : 2
  }

  mutating func run() async throws {
    for round in 0..<Self.rounds {
      if scenario.target.api == .v1 {
        for route in Routes.table { try await send(to: route, round: round) }
      } else {
        for method in RPCMethods.all { try await send(to: method, round: round) }
      }
    }
  }

  private mutating func pick<Element>(_ choices: [Element]) -> Element {
    state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
    return choices[Int(state >> 33) % choices.count]
  }

  private mutating func send(to route: Route, round: Int) async throws {
    var target = "\(route.path)".replacing(/\{\w+\}/, with: pick(Self.urlValues))
    if round % 2 == 1, !route.parameters.isEmpty {
      // A short timeout would rightly give 504.
      let names = route.parameters.map(\.name).filter { $0 != "timeout_ms" }
      target += "?\(pick(names + ["unknown"]))=\(pick(Self.urlValues))"
    }
    let members = route.summary.matches(of: /"(\w+)":/).map { String($0.1) }
      .filter { $0 != "password" }
    let fallback = ["compare", "success", "failure"]
    var body = #"{"\#(pick(members.isEmpty ? fallback : members))":\#(pick(Self.values))}"#
    if round == 0 { body = pick(Self.brokenBodies) } else if route.method == .get { body = "" }
    let exchange = try await scenario.http.open(route.method.name, target, body: Array(body.utf8))
    let mayWait = target.contains("after=") || target.contains("watch")
    try await check(exchange, mayWait: mayWait, "\(route.method.name) \(target.prefix(99)) \(body)")
  }

  private mutating func send(to method: EtcdAPI.RPCMethod, round: Int) async throws {
    let request = message(method.request, depth: 0)
    let json = try JSON.encode(request)
    let text =
      "\(method.path) (round \(round)) \(String(decoding: json, as: UTF8.self).prefix(400))"
    let isUnimplemented = method.gatewayPaths.contains {
      APIScenario.unimplemented[$0] != nil || $0 == "/maintenance/alarm"
    }
    let exchange: ClientExchange
    if scenario.target.api == .grpc {
      var bytes = try EtcdClient.encode(request, as: method.request)
      if round == 0 { bytes += pick([[0x0a, 0x7f], [0xff], [0x0f], [0x08, 0x80]]) }
      exchange = try await scenario.node.openGRPC(method.path, token: scenario.http.token)
      exchange.send(message: bytes, isLast: true)
    } else {
      guard let path = method.gatewayPaths.first else { return }
      let body = round == 0 ? Array(pick(Self.brokenBodies).utf8) : json
      exchange = try await scenario.http.open("POST", "/v3" + path, body: body)
    }
    try await check(exchange, mayWait: method.isLongLived, isUnimplemented: isUnimplemented, text)
  }

  /// Builds a message with extreme values in a random subset of its fields.
  private mutating func message(_ form: ProtobufMessageSchema, depth: Int) -> [String: Any] {
    var members: [String: Any] = [:]
    // Hashing a password takes too long.
    for field in form.fields where depth < 4 && field.names[0] != "password" {
      guard pick([true, true, false]) else { continue }
      let value: Any =
        switch field.kind {
        case .bytes:
          pick(["", "\u{0}", "app/", "app/z", String(repeating: "k", count: 5000)]).base64
        case .string: pick(["", "\u{0}", String(repeating: "k", count: 200)])
        case .int64: pick(Self.numbers)
        case .uint64, .uint32: pick(Self.numbers.filter { $0 >= 0 })
        case .enumeration: pick([0, 1, 2, 99, -1])
        case .bool: pick([true, false])
        case .message(let inner): message(inner(), depth: depth + 1)
        }
      members[field.names[0]] = field.isRepeated ? [value] : value
    }
    return members
  }

  private func check(
    _ exchange: ClientExchange, mayWait: Bool, isUnimplemented: Bool = false, _ request: String
  ) async throws {
    let reply: BufferedResponse
    do {
      reply = try await exchange.wait(within: mayWait ? .milliseconds(100) : .seconds(20)) {
        $0.isComplete ? $0 : nil
      }
    } catch is PollTimeoutError where mayWait {
      // The request was valid and is blocking, so abandon it.
      return
    }
    if scenario.target.api != .grpc { await scenario.node.reuse(exchange) }
    guard let error = reply.rejection else { return }
    if error.isTransient {
      throw ResponseError(status: error.status, code: error.code, message: "\(request): \(error)")
    }
    #expect(!error.message.contains("cluster upgrade"), "\(request): \(error)")
    if isUnimplemented, error.code == "12" { return }
    if ["election: no leader", "election: not leader"].contains(error.message) { return }
    // The gRPC status codes Unknown, Unimplemented and Internal.
    #expect(error.status < 500 && !["2", "12", "13"].contains(error.code), "\(request): \(error)")
  }
}
