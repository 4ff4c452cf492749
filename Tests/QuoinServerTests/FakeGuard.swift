import Determinism
import Glibc
import GuardProtocol

/// A fake vipguard socket whose replies are sent by the test. Every wait has a timeout.
final class FakeGuard {
  struct NoMessageError: Error {}

  let path: String
  private let listener: Int32
  private var client: Int32 = -1
  private var unread: [GuardRequest] = []
  /// The channel of the last packet.
  private var channel: UInt32 = 0

  init(at path: String) throws {
    self.path = path
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: Array(path.utf8)) }
    listener = socket(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue), 0)
    let isBound = withUnsafePointer(to: address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        bind(listener, $0, socklen_t(MemoryLayout<sockaddr_un>.size)) == 0
      }
    }
    guard isBound, listen(listener, 1) == 0 else { throw NoMessageError() }
  }

  deinit {
    disconnect()
    close(listener)
    unlink(path)
  }

  /// Waits for a kvnode to connect.
  func accept() throws {
    try wait(for: listener)
    client = Glibc.accept(listener, nil, nil)
  }

  func receive() throws -> GuardRequest {
    guard unread.isEmpty else { return unread.removeFirst() }
    try wait(for: client)
    var buffer = [UInt8](repeating: 0, count: Limits.packetBytes)
    let count = recv(client, &buffer, buffer.count, 0)
    guard count > 0 else { throw NoMessageError() }
    let all = try GuardPacket<GuardRequest>(decoding: buffer[..<count]).envelopes
    (unread, channel) = (all.map(\.message), all.last?.channel ?? channel)
    return try receive()
  }

  /// Returns the next request, skipping release notices.
  func receiveCommand() throws -> GuardRequest {
    while true {
      let request = try receive()
      if case .releaseNotice = request { continue }
      return request
    }
  }

  func send(_ replies: GuardReply...) {
    GuardPacket(replies.map { .init($0, on: channel) }).encoded.forEach(send(packet:))
  }

  func reject(because reason: String) {
    send(packet: GuardReply.unusable(reason).bytes)
    disconnect()
  }

  private func send(packet: [UInt8]) {
    _ = Glibc.send(client, packet, packet.count, Int32(MSG_NOSIGNAL))
  }

  /// Accepts the handshake, with conditions that do not become outdated.
  func send(ready: GuardReply) {
    send(
      .condition(.init(.addressUsable, .isTrue, at: .distantFuture)),
      .condition(.init(.trafficPasses, .isTrue, at: .distantFuture)), ready)
  }

  func disconnect() {
    if client >= 0 { close(client) }
    client = -1
  }

  private func wait(for descriptor: Int32) throws {
    var poll = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    guard Glibc.poll(&poll, 1, 5000) == 1 else { throw NoMessageError() }
  }
}
