import Determinism
import GuardProtocol
import LinuxNetwork

/// One kvnode connection, which manages either the VIP or one service address.
final class ClientSession {
  let socket: SeqPacketSocket
  let peer: SeqPacketSocket.PeerCredentials
  let network: LinuxHostNetwork
  let policy: GuardPolicy<LinuxHostNetwork>
  /// Service addresses are restricted to the guard's `--networks`.
  var isServiceAddress: Bool
  var registeredDescriptors: [Int32] = []
  /// The policy's next deadline, as of the last event handled.
  var deadline = Instant.distantFuture

  init(
    _ socket: SeqPacketSocket, _ peer: SeqPacketSocket.PeerCredentials, network: LinuxHostNetwork,
    claimedTerms: ClaimedTermTable,
    isServiceAddress: Bool
  ) {
    self.socket = socket
    self.peer = peer
    self.network = network
    self.isServiceAddress = isServiceAddress
    policy = GuardPolicy(kernel: network, claimedTerms: claimedTerms)
  }

  var logPrefix: String {
    guard isServiceAddress, let entry = policy.client?.hello.addresses.first else { return "" }
    return "\(entry.address): "
  }
}
