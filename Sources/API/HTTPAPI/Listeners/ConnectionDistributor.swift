internal import ClientConnections
internal import NIOCore
internal import Synchronization

/// The handler of a listening channel. Admits connections and passes them to the servers in turn.
///
/// It passes descriptors, not channels. NIO would set a channel up as soon as it is accepted, and
/// close it if the listener closes first, which would fail a request during a drain.
final class ConnectionDistributor: ChannelInboundHandler {
  typealias InboundIn = any Channel

  struct Configuration: Sendable {
    var servers: [NIOLoopBound<HTTPServer>] = []
    let group: HTTPServerGroup
    let warning: ConnectionLimitWarning
  }

  private let source: ListeningSocket
  private let configuration: Configuration
  /// The connections of the current read, by server.
  private var batches: [[AcceptedSocket]]
  private var nextServer = 0

  init(_ source: ListeningSocket, _ configuration: Configuration) {
    (self.source, self.configuration) = (source, configuration)
    batches = configuration.servers.map { _ in [] }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let channel = unwrapInboundIn(data)
    defer { channel.close(promise: nil) }
    guard let socket = TCPSocket(channel) else { return }
    // Report even a connection that is reset below: the nftables fence may drop the reset.
    let endpoints = source.connectionOpened(channel, socket)
    guard let accepted = admit(channel, socket, endpoints) else {
      return source.connectionClosed(endpoints)
    }
    source.unadoptedCount.add(1, ordering: .sequentiallyConsistent)
    batches[nextServer].append(accepted)
    nextServer = (nextServer + 1) % batches.count
  }

  func channelReadComplete(context: ChannelHandlerContext) { sendBatches() }

  func channelInactive(context: ChannelHandlerContext) {
    source.forgetDescriptor()
    sendBatches()
    context.fireChannelInactive()
  }

  private func admit(
    _ channel: any Channel, _ socket: TCPSocket, _ endpoints: VIPConnectionEventQueue.Endpoints?
  ) -> AcceptedSocket? {
    // Connections can arrive until a released virtual IP is removed from the interface. A reset
    // makes their clients reconnect to the new holder.
    guard let generation = source.admittingGeneration, !batches.isEmpty else {
      socket.resetOnClose()
      return nil
    }
    let isLocal = { Self.isLocal(channel.remoteAddress, to: channel.localAddress) }
    let account = configuration.group.accounts[address: channel.remoteAddress?.ipAddress]
    let isPreferred = configuration.group.hasFewConnections(account)
    let slot = configuration.group.acquireSlot(isLocal: isLocal(), isPreferred: isPreferred)
    if slot != .regular { configuration.warning.limitReached(at: channel.eventLoop.now) }
    guard let slot else { return nil }
    guard let descriptor = socket.duplicate() else {
      configuration.group.release(slot)
      return nil
    }
    let permit = ConnectionPermit(
      slot: slot, isLocal: slot != .regular && isLocal(), isPreferred: isPreferred, source: source,
      generation: generation, endpoints: endpoints)
    account.add(1, to: .connections)
    return AcceptedSocket(descriptor: descriptor, permit: permit, account: account)
  }

  private func sendBatches() {
    for (index, server) in configuration.servers.enumerated() where !batches[index].isEmpty {
      let batch = batches[index]
      batches[index] = []
      server.eventLoop.execute { server.value.enqueue(batch) }
    }
  }

  /// A client that connects to one of its own host's addresses normally has it as its source too.
  static func isLocal(_ remote: SocketAddress?, to local: SocketAddress?) -> Bool {
    guard let remote else { return false }
    return remote.isLoopback || remote.ipAddress == local?.ipAddress
  }
}
