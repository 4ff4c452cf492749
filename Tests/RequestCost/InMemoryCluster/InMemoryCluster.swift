import Determinism
import EtcdAPI
import HTTPAPI
import NIOCore
import NIOEmbedded
import RaftTypes
import Replica

/// Three nodes and their clients on one thread in virtual time, so that the same input always
/// executes the same instructions.
final class InMemoryCluster {
  private let loop = EmbeddedEventLoop()
  private let nodes: [InMemoryNode]
  private var leader: InMemoryNode
  private var connections: [EmbeddedChannel] = []
  private var now: Instant

  /// The virtual time for one iteration of all nodes, chosen so that heartbeats are as frequent as
  /// under real load.
  private static let round = TimeSpan.microseconds(50)

  init(connections count: Int) throws {
    let start = Instant(nanoseconds: 1 << 40)
    now = start
    let cluster = ClusterID(1, epoch: 1)
    let members = (UInt64(1)...3).map {
      Member(
        id: NodeID($0), incarnation: DiskIncarnation($0), peerAddress: "127.0.0.1:730\($0)",
        clientAddress: "127.0.0.1:710\($0)")
    }
    let genesis = Entry(
      position: LogPosition(term: .zero, index: LogIndex(1)), logTime: .zero,
      payload: .genesis(cluster, Membership(voters: members)))
    let loop = loop
    nodes = try members.map {
      try InMemoryNode($0, of: cluster, genesis: genesis, on: loop, at: start)
    }
    leader = nodes[0]
    for node in nodes {
      node.connect(to: nodes.filter { $0 !== node })
    }
    while true {
      // Advance to the earliest timeout. The nodes' seeds are fixed, so the same node always wins.
      now = max(now, nodes.reduce(.distantFuture) { min($0, $1.nextDeadline) })
      try runUntilIdle()
      guard let elected = nodes.first(where: { $0.isLeader }) else { continue }
      leader = elected
      break
    }
    for _ in 0..<count {
      let channel = EmbeddedChannel(loop: loop)
      try leader.server.serve(channel)
      channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
      connections.append(channel)
    }
  }

  func connectGRPC() throws -> InMemoryGRPCClient {
    let channel = EmbeddedChannel(loop: loop)
    try leader.etcd.serve(channel)
    channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
    return InMemoryGRPCClient(channel)
  }

  /// Sends the requests concurrently, one per connection, and requires status 200 for each.
  func send(_ requests: ArraySlice<ByteBuffer>) throws {
    for (channel, request) in zip(connections, requests) {
      channel.pipeline.fireChannelRead(request)
      channel.pipeline.fireChannelReadComplete()
    }
    try runUntilIdle()
    for (index, channel) in connections.prefix(requests.count).enumerated() {
      guard let response = try channel.readOutbound(as: ByteBuffer.self),
        response.readableBytesView.starts(with: "HTTP/1.1 200 ".utf8)
      else { throw InMemoryClusterError.requestFailed(connection: index) }
    }
  }

  /// Lets the work run that the servers have deferred until after a poll.
  func poll() throws {
    loop.advanceTime(by: .milliseconds(1))
    try runUntilIdle()
  }

  /// Runs until no work is pending. This order overlaps the leader's log sync with replication to
  /// the followers.
  func runUntilIdle() throws {
    var isBusy = true
    while isBusy {
      loop.run()
      isBusy = false
      for node in nodes where node.runIteration(at: now) { isBusy = true }
      loop.run()
      for node in nodes where try node.runStorageJobs() { isBusy = true }
      for node in nodes where try node.flush() { isBusy = true }
      now = now + Self.round
    }
  }
}

enum InMemoryClusterError: Error {
  case requestFailed(connection: Int)
}
