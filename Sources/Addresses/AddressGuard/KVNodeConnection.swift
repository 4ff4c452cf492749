import Determinism
import GuardProtocol
import LinuxNetwork

/// One kvnode connection, which manages either the VIP or one service address.
final class KVNodeConnection {
  let socket: SeqPacketSocket
  let peer: SeqPacketSocket.PeerCredentials
  let network: LinuxHostNetwork
  let policy: GuardPolicy<LinuxHostNetwork>
  /// Whether this connection manages a service address rather than the VIP. A service address must
  /// lie within the networks given by vipguard's `--networks` option.
  var isServiceAddress: Bool
  var registeredDescriptors: [Int32] = []
  /// A cached copy of `policy.nextDeadline`, taken after the last event was handled.
  var deadline = Instant.distantFuture

  init(
    _ socket: SeqPacketSocket, _ peer: SeqPacketSocket.PeerCredentials, network: LinuxHostNetwork,
    claimedTerms: LatestClaimTermByAddress,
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
