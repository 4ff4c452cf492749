import Logging
import NIOCore
import RaftCore
import VirtualIP
import WriteAheadLog

extension NodeConfiguration {
  /// What its service addresses need; nil for a node that holds none.
  func serviceSetting(
    _ identity: DiskIdentity, on loop: any EventLoop, log: Logger
  ) -> ServiceHost.Setting? {
    guard !services.networks.isEmpty else { return nil }
    let times = ServiceTimes(
      electionMost: consensus.electionMost, heartbeat: consensus.heartbeat)
    return ServiceHost.Setting(
      identity: identity, guardSocket: services.guardSocket, networks: services.networks,
      programs: services.programs, claimsDirectory: data + "/claims",
      port: UInt16(clamping: client.port),
      lifetime: ServiceHost.lifetime(times), loop: loop, log: log)
  }
}
