import Testing

@testable import EtcdAPI
@testable import HTTPAPI

/// A request, and who may make it. The expectation comes from the manual, never from the tables
/// that the server uses.
struct AccessProbe: Sendable, CustomStringConvertible {
  /// An HTTP method and target, or the name of a gRPC method such as `KV/Range`.
  let request: String
  let body: [UInt8]
  var headers: [String: String] = [:]
  /// Nil if the request selects no key or is invalid, so that any response without a marker will
  /// do.
  let allowed: Set<Principal>?
  /// The marker that a caller who is allowed must see. Root sends these probes as a control.
  let reveals: String?

  init(
    _ request: String, _ body: [String: Any]? = nil, for allowed: Set<Principal>?,
    reveals: String? = nil
  ) {
    (self.request, self.allowed, self.reveals) = (request, allowed, reveals)
    self.body = (try? body.map(JSON.encode)) ?? []
  }

  func with(_ header: String, _ value: String) -> Self {
    var copy = self
    copy.headers[header] = value
    return copy
  }

  var description: String { "\(request) \(headers) \(String(decoding: body, as: UTF8.self))" }

  private var methodAndTarget: (String, String) {
    (String(request.prefix { $0 != " " }), String(request.drop { $0 != " " }.dropFirst()))
  }

  var rpc: EtcdAPI.RPCMethod? { RPCMethods.all.first { $0.path.hasSuffix("." + request) } }

  var route: Route? {
    let (method, target) = methodAndTarget
    let path = Array(target.prefix { $0 != "?" }.utf8)[...]
    let known = Routes.table.first { $0.method.name == method }?.method
    return known.flatMap { try? Routes.find($0, path).0 }
  }

  /// Starts the request. A method may have no path in the JSON gateway, or two.
  func open(as client: V1Client, over api: APITarget.API) async throws -> [ClientExchange] {
    guard api != .v1 else {
      let (method, target) = methodAndTarget
      return [try await client.open(method, target, body: body, headers: headers)]
    }
    let (rpc, json) = (try #require(rpc), body.isEmpty ? Array("{}".utf8) : body)
    guard api == .grpc else {
      var exchanges: [ClientExchange] = []
      for path in rpc.gatewayPaths {
        exchanges.append(try await client.open("POST", "/v3" + path, body: json))
      }
      return exchanges
    }
    let exchange = try await client.node.openGRPC(rpc.path, token: client.token)
    exchange.send(
      message: try EtcdClient.encode(json: json, as: rpc.request),
      isLast: rpc.kind != .bidirectional)
    return [exchange]
  }

  var isStream: Bool {
    request.contains("/watch") || headers["Accept"] != nil
      || ["Watch/Watch", "Health/Watch", "Lease/LeaseKeepAlive", "Election/Observe"].contains(
        request)
  }
}
