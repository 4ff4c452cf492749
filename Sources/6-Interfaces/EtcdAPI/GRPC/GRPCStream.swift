internal import BinaryCodec
internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2

/// One call over gRPC, which is one stream of its connection.
final class GRPCStream: CallOutput {
  let id: HTTP2StreamID
  private unowned let connection: GRPCConnection
  private var decoder = MessageDecoder()
  private var call: OpenCall?
  private var hasAnswered = false
  private var isOver = false
  /// Bytes that came since the client was last told to go on.
  private var received = 0
  /// Bytes that wait for the rest of their request.
  private var unfinished = 0 {
    didSet { connection.server.unfinishedBytes += unfinished - oldValue }
  }
  /// Whether it must end when the node knows no leader for long.
  let needsLeader: Bool

  init(_ id: HTTP2StreamID, on connection: GRPCConnection, needsLeader: Bool) {
    self.id = id
    self.connection = connection
    self.needsLeader = needsLeader
  }

  func begin(_ call: OpenCall) { if !isOver { self.call = call } }

  func receive(_ part: ByteBuffer, isLast: Bool) {
    guard !isOver else { return }
    decoder.add(part)
    received += part.readableBytes
    do throws(Status) {
      if connection.isBackedUp { throw .tooManyRequests }
      while let message = try decoder.next() { call?.receive(message) }
      if !isLast { try hold(part.readableBytes) }
    } catch {
      return fail(error)
    }
    if isLast { return call?.inputEnded() ?? () }
    guard received > Limits.streamWindow / 2 else { return }
    connection.admit(received, on: id)
    received = 0
  }

  /// A call of one message keeps that until the client ends its side.
  private func hold(_ count: Int) throws(Status) {
    guard let call else { return }
    unfinished = call.buffersInput ? unfinished + count : decoder.count
    if unfinished > 0, connection.server.unfinishedBytes > Limits.unfinishedBytes {
      throw .tooManyRequests
    }
  }

  private func close() {
    isOver = true
    decoder = MessageDecoder()
    if unfinished > 0 { unfinished = 0 }
  }

  /// The client has given the call up, or is gone.
  func stop() {
    guard !isOver else { return }
    close()
    call?.stop()
    call = nil
  }

  /// Ends a call that would go on.
  func fail(_ status: Status) {
    let call = call
    end(status)
    call?.stop()
  }

  /// The node stops: what would go on for long ends, and goes on at another node.
  func drain() { if call?.isLongLived == true { fail(.stopped) } }

  func send(_ message: [UInt8], taken: (() -> Void)?) {
    guard !isOver else { return }
    // Further answers have no end: the connection must see whether they leave.
    let taken = hasAnswered ? taken ?? {} : taken
    if !hasAnswered {
      hasAnswered = true
      connection.write(.headers(.init(headers: GRPCHeaders.answer)), on: id)
    }
    var frame = ByteBufferAllocator().buffer(capacity: message.count + 5)
    frame.writeInteger(UInt8(0))
    frame.writeInteger(UInt32(message.count))
    frame.writeBytes(message)
    connection.write(frame, on: id, taken: taken)
  }

  func end(_ status: Status) {
    guard !isOver else { return }
    close()
    call = nil
    let headers = hasAnswered ? GRPCHeaders.trailers(status) : GRPCHeaders.refusal(status)
    connection.write(.headers(.init(headers: headers, endStream: true)), on: id)
  }
}
