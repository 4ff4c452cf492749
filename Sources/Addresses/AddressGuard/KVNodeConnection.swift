/// A socket to kvnode, with the replies that did not fit into its buffer.
final class KVNodeConnection {
  let socket: SeqPacketSocket
  private var unsent: ArraySlice<[UInt8]> = []
  private(set) var unsentBytes = 0

  init(_ socket: SeqPacketSocket) { self.socket = socket }

  func send(_ packet: [UInt8]) {
    unsent.append(packet)
    unsentBytes += packet.count
    flush()
  }

  /// Sends as much as the socket takes. A closed socket is noticed when it is read, so that a reply
  /// to a dead kvnode does not cost its release notice.
  func flush() {
    while let packet = unsent.first, socket.send(packet) {
      unsent.removeFirst()
      unsentBytes -= packet.count
    }
    if unsent.isEmpty { unsent = [] }
  }
}
