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
    /// Where `HookRunner` records claims.
    let claimsDirectory: String
    /// The values of the keys with a prefix, as this node has applied them.
    var values: (String) -> [String] = { _ in [] }
    let port: UInt16
    let lifetime: UInt8
    let loop: any EventLoop
    let log: Logger
  }

  private let setting: Setting
  private let offer: (ReplicaInput) -> Void
  private var addresses: [IPAddress: HostedAddress] = [:]
  private var runners: [String: HookRunner] = [:]
  private var heirs = Heirs()

  init(_ setting: Setting, offer: @escaping (ReplicaInput) -> Void) {
    self.setting = setting
    self.offer = offer
  }

  /// Runs the release hooks of what an earlier process held when it died.
  func releaseLeftovers() {
    for subject in HookRunner.unreleased(in: setting.claimsDirectory) {
      runner(for: subject.address).run(.release, subject)
    }
  }

  private func runner(for address: String) -> HookRunner {
    let runner = runners[address] ?? HookRunner(setting)
    runners[address] = runner
    return runner
  }

  func follow(_ entries: [ServiceEntry]) {
    let wanted = Set(entries.map(\.service.address))
    for (address, hosted) in addresses where !wanted.contains(address) { hosted.retire() }
    for entry in entries {
      let address = entry.service.address
      if let hosted = addresses[address] {
        hosted.follow(entry)
        continue
      }
      let runner = runner(for: "\(address)")
      let hosted = HostedAddress(entry, setting, hooks: runner, offer: offer)
      hosted.ended = { [weak self] in
        self?.addresses[address] = nil
        runner.idle.assumeIsolated().whenComplete { _ in
          if self?.addresses[address] == nil { self?.runners["\(address)"] = nil }
        }
      }
      hosted.host.heirs = heirs
      addresses[address] = hosted
      hosted.start(entry)
    }
  }

  func perform(_ deed: ServiceDeed) { addresses[deed.address]?.perform(deed.action) }

  /// The connections on which a guard could speak for this node are these now.
  func heirsChanged(_ heirs: Heirs) {
    self.heirs = heirs
    for hosted in addresses.values { hosted.host.heirs = heirs }
  }

  /// Releases everything, and completes when units have stopped and release hooks have run.
  func stop() -> EventLoopFuture<Void> {
    let stopped = addresses.values.map { $0.stop() }
    addresses = [:]
    return EventLoopFuture.andAllComplete(stopped, on: setting.loop).assumeIsolated().flatMap {
      [self] in EventLoopFuture.andAllComplete(runners.values.map(\.idle), on: setting.loop)
    }.nonisolated()
  }

  /// How long the kernel keeps an address without a renewal, in whole seconds: longer than a
  /// sublease, so that the gate is what ends it.
  static func lifetime(_ times: ServiceTimes) -> UInt8 {
    let seconds = (times.sublease * 3 / 2 + .nanoseconds(999_999_999)).nanoseconds / 1_000_000_000
    let limits = GuardProtocol.Limits.lifetimeSeconds
    return min(max(UInt8(clamping: seconds), limits.lowerBound), limits.upperBound)
  }
}
