import Dispatch
import NIOCore
import NIOPosix
import Synchronization
import TestTraits
import Testing

@testable import NameResolution

@Suite("Resolving host names", .realTime)
struct NameResolverTests {
  /// Knows no name that begins with "gone", and never responds for one that begins with "silent".
  private final class NameServer: Sendable {
    let queries = Mutex<[String]>([])
    let end = DispatchSemaphore(value: 0)

    func query(_ host: String) throws(NameResolver.Failure) -> [SocketAddress] {
      queries.withLock { $0.append(host) }
      if host.hasPrefix("silent") { end.wait() }
      guard host == "node", let address = try? SocketAddress(ipAddress: "10.0.0.2", port: 0) else {
        throw NameResolver.Failure(description: "\(host): unknown")
      }
      return [address]
    }
  }

  private let server = NameServer()
  private let resolver: NameResolver

  init() {
    resolver = NameResolver { [server] host throws(NameResolver.Failure) in try server.query(host) }
  }

  private func lookUp(_ host: String, timeout: TimeAmount? = .milliseconds(20)) async throws
    -> [String]
  {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    return try await resolver.addresses(of: host, port: 7, on: loop, timeout: timeout).get()
      .map { "\($0.ipAddress ?? "") \($0.port ?? 0)" }
  }

  @Test("an answer replaces the saved addresses, and a failure does not")
  func saved() async throws {
    resolver.restore("10.0.0.1 node\n10.0.0.3 gone\nfd00::3 gone\nnonsense\n? gone\n")
    #expect(try await lookUp("node", timeout: nil) == ["10.0.0.2 7"])
    #expect(try await lookUp("gone", timeout: nil) == ["10.0.0.3 7", "fd00::3 7"])
    #expect(resolver.keep("gone").failure?.description == "gone: unknown")
    #expect(resolver.keep("node").addresses == ["10.0.0.2"])
    await #expect(throws: NameResolver.Failure.self) { try await lookUp("gone-unsaved") }
  }

  @Test("silent lookups take one thread for each name, and delay nothing else")
  func silence() async throws {
    let names = (0..<20).map { "silent\($0)" }
    defer { for _ in names { server.end.signal() } }
    resolver.restore(names.map { "10.0.0.9 \($0)\n" }.joined())
    for name in names + names { #expect(try await lookUp(name) == ["10.0.0.9 7"]) }
    #expect(try await lookUp("node") == ["10.0.0.2 7"])
    #expect(try await lookUp("::1") == ["::1 7"])
    #expect(server.queries.withLock { $0.count == Set($0).count && !$0.contains("::1") })
  }
}
