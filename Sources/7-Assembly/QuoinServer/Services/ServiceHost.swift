import ClientProtocol
import Determinism
import GuardProtocol
import Logging
import NIOCore
import NetworkTypes
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import VirtualIP
import WriteAheadLog

/// The service addresses on this host: each has a connection to the guard, and a check. On the
/// node's event loop.
final class ServiceHost: ServicePort {
  /// What all addresses of this host have in common.
  struct Setting {
    let identity: DiskIdentity
    let guardSocket: String
    let networks: [IPNetwork]
    /// Where checks and hooks are; nil: there are none.
    let programs: String?
    let port: UInt16
    let lifetime: UInt8
    let loop: any EventLoop
    let log: Logger
  }

  private let setting: Setting
  private let offer: (ReplicaInput) -> Void
  private var addresses: [IPAddress: HostedAddress] = [:]
  private var heirs = Heirs()

  init(_ setting: Setting, offer: @escaping (ReplicaInput) -> Void) {
    self.setting = setting
    self.offer = offer
  }

  func follow(_ services: [ServiceAddress]) {
    let wanted = Set(services.map(\.address))
    for (address, hosted) in addresses where !wanted.contains(address) { hosted.retire() }
    for service in services {
      if let hosted = addresses[service.address] {
        hosted.define(service)
        continue
      }
      let hosted = HostedAddress(service, setting, offer: offer)
      hosted.ended = { [weak self] in self?.addresses[service.address] = nil }
      hosted.host.heirs = heirs
      addresses[service.address] = hosted
      hosted.start()
    }
  }

  func perform(_ deed: ServiceDeed) { addresses[deed.address]?.perform(deed.action) }

  /// The connections on which a guard could speak for this node are these now.
  func heirsChanged(_ heirs: Heirs) {
    self.heirs = heirs
    for hosted in addresses.values { hosted.host.heirs = heirs }
  }

  /// Hangs up: the guard lets go of everything.
  func stop() {
    for hosted in addresses.values { hosted.stop() }
    addresses = [:]
  }

  /// How long the kernel keeps an address without a renewal, in whole seconds: longer than a
  /// sublease, so that the gate is what ends it.
  static func lifetime(_ times: ServiceTimes) -> UInt8 {
    let seconds = (times.sublease * 3 / 2 + .nanoseconds(999_999_999)).nanoseconds / 1_000_000_000
    let limits = GuardProtocol.Limits.lifetimeSeconds
    return min(max(UInt8(clamping: seconds), limits.lowerBound), limits.upperBound)
  }
}
