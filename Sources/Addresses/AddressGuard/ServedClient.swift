import Determinism
import GuardProtocol
import LinuxNetwork

/// One connection of kvnode, and what it keeps: the cluster's address, or one service address.
final class ServedClient {
  let socket: PacketSocket
  let peer: PacketSocket.Peer
  let machine: LinuxMachine
  let keeper: Keeper<LinuxMachine>
  /// Whether it may name only addresses of the guard's networks.
  var isConfined: Bool
  /// Its descriptors that the guard waits for.
  var awaited: [Int32] = []
  /// The keeper's next one, as of its last turn.
  var deadline = Instant.distantFuture

  init(
    _ socket: PacketSocket, _ peer: PacketSocket.Peer, machine: LinuxMachine, memory: TermMemory,
    isConfined: Bool
  ) {
    self.socket = socket
    self.peer = peer
    self.machine = machine
    self.isConfined = isConfined
    keeper = Keeper(kernel: machine, memory: memory)
  }

  /// How its lines in the log begin.
  var name: String {
    guard isConfined, let place = keeper.client?.hello.places.first else { return "" }
    return "\(place.address): "
  }
}
