internal import Determinism
internal import GuardProtocol

/// A connection from kvnode to vipguard or to a unit's supervisor.
final class GuardSocket {
  /// Nil is the end of the stream.
  typealias Reader<Message: GuardMessage> = (GuardPacket<Message>?) -> Void

  private var replies: SocketDirection
  private let readReply: Reader<GuardReply>
  private var server: (requests: SocketDirection, read: Reader<GuardRequest>)?

  init(from client: SimulatedProcess, read: @escaping Reader<GuardReply>) {
    (replies, readReply) = (SocketDirection(to: client), read)
  }

  func accept(by process: SimulatedProcess, read: @escaping Reader<GuardRequest>) {
    server = (SocketDirection(to: process), read)
  }

  func request(_ packet: GuardPacket<GuardRequest>?, within longest: TimeSpan = Limits.socketDelay)
  {
    guard let read = server?.read else { return }
    server?.requests.send(within: longest) { read(packet) }
  }

  func reply(_ packet: GuardPacket<GuardReply>?) {
    replies.send { [readReply] in readReply(packet) }
  }
}
