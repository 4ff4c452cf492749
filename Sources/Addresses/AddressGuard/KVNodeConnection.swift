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

  /// Sends queued replies until one fails. A closed socket is left for the next read to detect,
  /// which treats kvnode as dead and so sends its release notice to the peers.
  func flush() {
    while let packet = unsent.first, socket.send(packet) {
      unsent.removeFirst()
      unsentBytes -= packet.count
    }
    if unsent.isEmpty { unsent = [] }
  }
}
