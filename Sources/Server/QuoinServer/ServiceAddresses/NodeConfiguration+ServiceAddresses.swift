import Logging
import NIOCore
import RaftCore
import VirtualIP
import WriteAheadLog

extension NodeConfiguration {
  /// Nil if this node is not configured to hold service addresses.
  func serviceAddressContext(
    _ identity: DiskIdentity, on loop: any EventLoop, log: Logger
  ) -> ServiceAddressHost.Context? {
    guard !services.networks.isEmpty else { return nil }
    let times = ServiceAddressTiming(
      maxElectionTimeout: consensus.electionMost, heartbeat: consensus.heartbeat)
    return ServiceAddressHost.Context(
      identity: identity, guardSocket: services.guardSocket, networks: services.networks,
      programs: services.programs, claimsDirectory: data + "/claims",
      port: UInt16(clamping: client.port),
      lifetime: ServiceAddressHost.lifetime(times), loop: loop, log: log)
  }
}
