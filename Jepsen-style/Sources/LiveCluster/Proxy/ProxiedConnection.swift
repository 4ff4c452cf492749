internal import Determinism
internal import Faults
internal import Glibc
internal import RaftTypes

/// A connection between two nodes through the proxy, with a delay queue for each direction.
struct ProxiedConnection {
  /// A socket and its pending output.
  private struct SocketState {
    let socket: Int32
    var isConnecting = false
    var unwritten: [UInt8] = []
    /// Whether to close the socket once the `unwritten` bytes are sent.
    var closesAfterWrite = false
    /// The remote side will send no more data.
    var reachedEOF = false
  }

  private let to: NodeID
  private var from: NodeID?
  /// `inbound` leads to the node that opened the connection, and `outbound` leads to the
  /// destination node.
  private var inbound: SocketState
  private var outbound: SocketState
  /// Bytes buffered until the hello frame identifies the dialing node.
  private var beforeHello: [UInt8] = []
  private var forward: ProxyDelayQueue
  private var backward: ProxyDelayQueue
  /// Whether both sockets should be closed.
  private(set) var shouldClose = false

  /// Pairs the two sockets. For an encrypted connection, `from` is the node that opened it. If
  /// `from` is nil, the node ID is read from the hello frame.
  init(inbound: Int32, outbound: Int32, from: NodeID?, to: NodeID, _ random: inout SeededRandom) {
    self.inbound = SocketState(socket: inbound)
    self.outbound = SocketState(socket: outbound, isConnecting: true)
    (self.from, self.to) = (from, to)
    forward = ProxyDelayQueue(random.split(), isEncrypted: from != nil)
    backward = ProxyDelayQueue(random.split(), isEncrypted: from != nil)
  }

  var forwardPath: NetworkPath? { from.map { NetworkPath(from: $0, to: to) } }
  var backwardPath: NetworkPath? { from.map { NetworkPath(from: to, to: $0) } }

  func effects(on path: NetworkPath) -> LinkImpairmentCounters {
    if path == forwardPath { return forward.effects }
    return path == backwardPath ? backward.effects : LinkImpairmentCounters()
  }

  func pollDescriptors() -> [pollfd] {
    [
      pollDescriptor(inbound, hasRoom: forward.waitingBytes < Limits.proxyBufferBytes),
      pollDescriptor(outbound, hasRoom: backward.waitingBytes < Limits.proxyBufferBytes),
    ]
  }

  private func pollDescriptor(_ end: SocketState, hasRoom: Bool) -> pollfd {
    var events: Int32 = 0
    if hasRoom, !end.reachedEOF, !end.isConnecting { events |= POLLIN }
    if end.isConnecting || !end.unwritten.isEmpty { events |= POLLOUT }
    // Pass -1, which poll(2) ignores, if no events are wanted. Otherwise an unhandled POLLHUP would
    // cause a busy loop.
    return pollfd(fd: events == 0 ? -1 : end.socket, events: Int16(events), revents: 0)
  }

  /// Returns the earliest time at which delayed data must be forwarded in either direction.
  func deadline(_ impairments: [NetworkPath: LinkImpairment]) -> UInt64? {
    guard let forwardPath, let backwardPath else { return nil }
    let forwarded =
      outbound.isConnecting ? nil : forward.deadline(impairments[forwardPath] ?? .none)
    let back = backward.deadline(impairments[backwardPath] ?? .none)
    return [forwarded, back].compactMap { $0 }.min()
  }

  mutating func serve(
    _ ready: Set<Int32>, _ impairments: [NetworkPath: LinkImpairment], at now: UInt64
  ) {
    if outbound.isConnecting, ready.contains(outbound.socket) {
      if LoopbackSocket.isConnected(outbound.socket) {
        outbound.isConnecting = false
      } else {
        // Connecting to the target failed. Queue an EOF for the dialing node, so that injected
        // network faults delay it like any other data.
        reject(at: now)
      }
    }
    if ready.contains(inbound.socket), !inbound.reachedEOF {
      let bytes = Self.receive(&inbound)
      receiveFromDialer(bytes, impairments, at: now)
      if inbound.reachedEOF { forward.finish(at: now) }
    }
    if ready.contains(outbound.socket), !outbound.isConnecting, !outbound.reachedEOF {
      let bytes = Self.receive(&outbound)
      backward.receive(bytes, backwardPath.flatMap { impairments[$0] } ?? .none, at: now)
      if outbound.reachedEOF { backward.finish(at: now) }
    }
    releaseDueData(impairments, at: now)
    Self.write(&inbound)
    if !outbound.isConnecting { Self.write(&outbound) }
    // Peers do not use half-closed connections, so close both directions together.
    let inboundIsDone = inbound.closesAfterWrite && inbound.unwritten.isEmpty
    let outboundIsDone = outbound.closesAfterWrite && outbound.unwritten.isEmpty
    if inboundIsDone || outboundIsDone { shouldClose = true }
    if from == nil, inbound.reachedEOF || outbound.reachedEOF { shouldClose = true }
  }

  private mutating func reject(at now: UInt64) {
    outbound.reachedEOF = true
    outbound.isConnecting = false
    backward.finish(at: now)
  }

  private mutating func receiveFromDialer(
    _ bytes: [UInt8], _ impairments: [NetworkPath: LinkImpairment], at now: UInt64
  ) {
    var bytes = bytes
    if from == nil {
      beforeHello += bytes
      var splitter = FrameSplitter()
      guard let first = splitter.feed(beforeHello).first else { return }
      guard let dialer = FrameSplitter.dialer(first) else {
        shouldClose = true
        return
      }
      from = NodeID(dialer)
      bytes = beforeHello
      beforeHello = []
    }
    forward.receive(bytes, forwardPath.flatMap { impairments[$0] } ?? .none, at: now)
  }

  private mutating func releaseDueData(_ impairments: [NetworkPath: LinkImpairment], at now: UInt64)
  {
    guard let forwardPath, let backwardPath else { return }
    let back = backward.release(impairments[backwardPath] ?? .none, at: now)
    inbound.unwritten += back.bytes
    inbound.closesAfterWrite = inbound.closesAfterWrite || back.isEOF
    var breaks = back.resetsConnection
    if !outbound.isConnecting {
      let forwarded = forward.release(impairments[forwardPath] ?? .none, at: now)
      outbound.unwritten += forwarded.bytes
      outbound.closesAfterWrite = outbound.closesAfterWrite || forwarded.isEOF
      breaks = breaks || forwarded.resetsConnection
    }
    if breaks {
      LoopbackSocket.resetOnClose(inbound.socket)
      LoopbackSocket.resetOnClose(outbound.socket)
      shouldClose = true
    }
  }

  private static func receive(_ end: inout SocketState) -> [UInt8] {
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 1 << 16)
    while bytes.count < 1 << 20 {
      let count = recv(end.socket, &buffer, buffer.count, 0)
      if count < 0, errno == EINTR { continue }
      if count < 0, errno == EAGAIN { break }
      guard count > 0 else {
        end.reachedEOF = true
        break
      }
      bytes += buffer[..<count]
    }
    return bytes
  }

  private static func write(_ end: inout SocketState) {
    while !end.unwritten.isEmpty {
      let count = end.unwritten.withUnsafeBytes {
        send(end.socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
      }
      if count < 0, errno == EINTR { continue }
      if count < 0, errno == EAGAIN { return }
      guard count > 0 else {
        end.unwritten = []
        end.closesAfterWrite = true
        return
      }
      end.unwritten.removeFirst(count)
    }
  }

  func closeSockets() {
    close(inbound.socket)
    close(outbound.socket)
  }
}
