import NIOConcurrencyHelpers

@testable import EtcdAPI
@testable import HTTPAPI

/// Which routes and methods have had a successful call.
enum APICoverage {
  private static let called = NIOLockedValueBox<Set<String>>([])

  static var missing: [String] {
    let methods = RPCMethods.all.flatMap { [$0.path] + $0.gatewayPaths.map { "/v3" + $0 } }
    let called = called.withLockedValue { $0 }
    return (Routes.table.map(\.name) + methods).filter { !called.contains($0) }
  }

  /// - Parameter name: the path of a gRPC method, or a path of the JSON gateway.
  static func record(_ name: String) { called.withLockedValue { _ = $0.insert(name) } }

  static func record(_ method: String, _ target: String) {
    let path = Array(target.prefix { $0 != "?" }.utf8)[...]
    let route = Routes.table.first { $0.method.name == method && $0.path.match(in: path) != nil }
    if let route { record(route.name) }
  }
}
