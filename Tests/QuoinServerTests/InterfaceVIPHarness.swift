import AddressOwnership
import ClientProtocol
import Determinism
import Glibc
import GuardProtocol
import HTTPAPI
import Logging
import NIOCore
import NIOPosix
import NetworkTypes
import NodeRuntime
import ProcessSupport
import RaftCore
import RaftTypes
import Replica
import Synchronization

@testable import QuoinServer

/// Runs a VIP driver in `interface` mode on its own event loop. The test acts as vipguard.
final class InterfaceVIPHarness: Sendable {
  // Tests run in parallel, so each needs its own port.
  private static let ports = Atomic<UInt16>(UInt16(20_000 + getpid() % 10_000))
  private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
  private let address: NIOLoopBound<InterfaceVIPDriver>
  private let events = Mutex<[VIPOwnershipEvent]>([])
  private let policies = Mutex<[AddressLeasePolicy]>([])
  private let reportedProblems = Mutex<[String?]>([])
  let path: String

  init(_ name: String) async throws {
    let path = "/tmp/kvnode-guard-\(name)-\(getpid())"
    self.path = path
    let loop = group.next()
    address = try await loop.submit {
      let port = try UninitializedNodeResponder.forTesting()
      let interfaceAddress = GuardHello.InterfaceAddress(
        address: IPAddress("10.255.77.100") ?? .unspecified(.v4), interface: "eth0")
      let hello = GuardHello(
        cluster: ClusterID(1, epoch: 1), node: NodeID(1), addresses: [interfaceAddress],
        lifetimeSeconds: 2,
        port: Self.ports.add(1, ordering: .relaxed).newValue)
      var log = Logger(label: "test")
      log.logLevel = .critical
      let driver = InterfaceVIPDriver(
        hello, guardSocket: path, times: .lan,
        listeners: ClientListeners(serving: HTTPServer(on: loop, port: port)),
        on: loop, log: log)
      return NIOLoopBound(driver, eventLoop: loop)
    }.get()
    try await loop.submit {
      self.address.value.submit = { input in
        switch input {
        case .address(let event): self.events.withLock { $0.append(event) }
        case .addressLeasePolicy(let policy): self.policies.withLock { $0.append(policy) }
        case .addressProblem(let problem): self.reportedProblems.withLock { $0.append(problem) }
        case _: break
        }
      }
    }.get()
  }

  deinit { try? group.syncShutdownGracefully() }

  var now: Instant { BootClock.now() }

  /// Removes and returns the events that the driver has emitted so far.
  func takeEvents() async throws -> [VIPOwnershipEvent] {
    try await group.next().submit {}.get()
    return events.withLock { events in
      defer { events = [] }
      return events
    }
  }

  var leasePolicies: [AddressLeasePolicy] { policies.withLock { $0 } }
  /// The reported reasons why the VIP cannot be held, in order. Nil means that the problem cleared.
  var problems: [String?] { reportedProblems.withLock { $0 } }

  func start() -> EventLoopFuture<Void> { group.next().flatSubmit { self.address.value.start() } }

  /// Performs `action`. For a release, the future completes when the VIP is released.
  func perform(_ action: VIPHostAction) -> EventLoopFuture<Void> {
    let loop = group.next()
    return loop.flatSubmit { self.address.value.perform(action) ?? loop.makeSucceededVoidFuture() }
  }

  func stop() async throws { try await group.next().flatSubmit { self.address.value.stop() }.get() }
}

extension UninitializedNodeResponder {
  /// Returns a placeholder for a server that receives no requests.
  static func forTesting() throws -> UninitializedNodeResponder {
    let configuration = try NodeConfiguration.load(
      [
        "kvnode", "--node-id", "1", "--node-data", "/tmp/a", "--listen-client", "127.0.0.1:1",
        "--listen-peer", "127.0.0.1:2",
      ], environment: [:])
    return UninitializedNodeResponder(configuration, DiskIncarnation(1))
  }
}
