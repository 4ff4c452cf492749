import AddressOwnership
import ClientProtocol
import Determinism
import GuardProtocol
import HTTPAPI
import Logging
import NIOCore
import RaftCore
import RaftTypes
import WriteAheadLog

extension VIPConfiguration {
  func makeDriver(
    for identity: DiskIdentity, times settings: Settings, listeners: ClientListeners,
    on loop: any EventLoop, log: Logger
  ) throws -> any VIPDriver {
    switch self {
    case .none: return try LoopbackVIPDriver(nil, listeners: listeners, on: loop, log: log)
    case .loopback(let endpoint):
      return try LoopbackVIPDriver(endpoint, listeners: listeners, on: loop, log: log)
    case .interface(let binding, let interface, let path):
      let hello = GuardHello(
        cluster: identity.cluster, node: identity.node,
        addresses: binding.addresses.map { .init(address: $0, interface: interface) },
        lifetimeSeconds: Self.lifetime(settings), port: binding.port)
      return InterfaceVIPDriver(
        hello, guardSocket: path, times: settings, listeners: listeners, on: loop, log: log)
    case .command(let binding, let program):
      return CommandVIPDriver(binding, program: program, listeners: listeners, on: loop, log: log)
    }
  }

  /// Returns the initial VIP lease policy, or nil if no VIP is configured. In `interface` mode it
  /// assumes nftables fencing until vipguard reports what the host supports.
  func leasePolicy(_ settings: Settings) -> AddressLeasePolicy? {
    let tier: FencingTier
    switch self {
    case .none: return nil
    case .loopback: tier = .loopback
    case .interface: tier = .fence
    case .command: tier = .command
    }
    return Self.leasePolicy(tier, settings)
  }

  static func leasePolicy(_ tier: FencingTier, _ settings: Settings) -> AddressLeasePolicy {
    AddressLeasePolicy(
      tier, minElectionTimeout: settings.minElectionTimeout,
      lifetime: .seconds(UInt64(lifetime(settings))))
  }

  /// How long the kernel keeps the VIP without a renewal, in whole seconds.
  static func lifetime(_ settings: Settings) -> UInt8 {
    GuardHello.lifetime(outlasting: settings.minElectionTimeout)
  }
}
