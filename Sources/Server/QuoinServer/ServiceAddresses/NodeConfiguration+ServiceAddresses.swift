import Logging
import NIOCore
import RaftCore
import VirtualIP
import WriteAheadLog

extension NodeConfiguration {
  /// Nil if this node is not configured to hold service addresses.
  func serviceAddressContext(
    _ identity: DiskIdentity, on loop: any EventLoop, log: Logger
  ) -> LocalServiceAddressManager.SharedDependencies? {
    guard !services.networks.isEmpty else { return nil }
    let times = ServiceAddressTiming(
      maxElectionTimeout: consensus.electionMost, heartbeat: consensus.heartbeat)
    return LocalServiceAddressManager.SharedDependencies(
      identity: identity, guardSocket: services.guardSocket, networks: services.networks,
      programs: services.programs, claimsDirectory: data + "/claims",
      port: UInt16(clamping: client.port),
      lifetime: LocalServiceAddressManager.lifetime(times), loop: loop, log: log)
  }
}
