import Determinism
import NIOCore

/// Kubernetes' write over gRPC: a comparison and a put of 10 KB, which three watchers receive.
struct GuardedPuts {
  private typealias Client = InMemoryGRPCClient

  private static let valueBytes = 10 << 10
  private static let prefix = Array("/pods/".utf8)

  private let cluster: InMemoryCluster
  private let writer: Client
  private let watchers: [Client]
  private var random = SeededRandom(seed: 6)
  private var written = 0

  init(_ cluster: InMemoryCluster) throws {
    self.cluster = cluster
    writer = try cluster.connectGRPC()
    watchers = try (0..<3).map { _ in try cluster.connectGRPC() }
    let range = Client.field(1, Self.prefix) + Client.field(2, Array("/pods0".utf8))
    for watcher in watchers {
      watcher.send(
        watcher.makeCall("/etcdserverpb.Watch/Watch", Client.field(1, range), isUnary: false))
    }
    try cluster.runUntilIdle()
    for client in watchers + [writer] { _ = try client.takeData() }
  }

  /// Creates the next key, provided that it does not exist. The value is incompressible.
  mutating func makeRequest() -> ByteBuffer {
    written += 1
    let key = Self.prefix + String(1_000_000 + written).utf8
    let value = [UInt8](unsafeUninitializedCapacity: Self.valueBytes) { bytes, count in
      count = Self.valueBytes
      for offset in stride(from: 0, to: count, by: 8) {
        UnsafeMutableRawBufferPointer(bytes).storeBytes(
          of: random.next(), toByteOffset: offset, as: UInt64.self)
      }
    }
    // The target is the modification revision (field 2), and its value is 0 (field 6).
    let comparison = [0x10, 2] + Client.field(3, key) + [0x30, 0]
    let put = Client.field(2, Client.field(1, key) + Client.field(2, value))
    return writer.makeCall(
      "/etcdserverpb.KV/Txn", Client.field(1, comparison) + Client.field(2, put))
  }

  /// Sends the requests concurrently, and requires a response and three events for each.
  func send(_ requests: ArraySlice<ByteBuffer>) throws {
    for request in requests { writer.send(request) }
    try cluster.runUntilIdle()
    try cluster.poll()
    guard try writer.takeData().frames == requests.count else {
      throw InMemoryClusterError.requestFailed(connection: 0)
    }
    for (index, watcher) in watchers.enumerated()
    where try watcher.takeData().bytes / Self.valueBytes != requests.count {
      throw InMemoryClusterError.requestFailed(connection: 1 + index)
    }
  }
}
