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

/// Manages the service addresses (floating IPs) on this host, each with its own vipguard connection
/// and health check. Confined to the node's event loop.
final class LocalServiceAddressManager: ServiceAddressDriver {
  /// The configuration and dependencies shared by all addresses on this host.
  struct SharedDependencies {
    let identity: DiskIdentity
    let guardSocket: String
    let networks: [IPNetwork]
    /// The directory of check and hook programs, if configured.
    let programs: String?
    /// The directory in which `HookRunner` records the addresses whose release hooks have yet to
    /// run.
    let claimsDirectory: String
    /// Returns the values of all keys with the given prefix, read from this node's local store.
    var values: (String) -> [String] = { _ in [] }
    let port: UInt16
    let lifetime: UInt8
    let loop: any EventLoop
    let log: Logger
  }

  private let context: SharedDependencies
  private let submit: (ReplicaInput) -> Void
  private var addresses: [IPAddress: HostedAddress] = [:]
  private var runners: [String: HookRunner] = [:]
  private var noticeRecipients = ReleaseNoticeRecipients()

  init(_ context: SharedDependencies, submit: @escaping (ReplicaInput) -> Void) {
    self.context = context
    self.submit = submit
  }

  /// Runs the release hooks for addresses that an earlier process held when it crashed.
  func releaseLeftovers() {
    for claim in HookRunner.unreleased(in: context.claimsDirectory) {
      runner(for: claim.address).run(.release, claim)
    }
  }

  private func runner(for address: String) -> HookRunner {
    let runner = runners[address] ?? HookRunner(context)
    runners[address] = runner
    return runner
  }

  func update(_ entries: [ServiceAddressEntry]) {
    let wanted = Set(entries.map(\.service.address))
    for (address, hosted) in addresses where !wanted.contains(address) { hosted.retire() }
    for entry in entries {
      let address = entry.service.address
      if let hosted = addresses[address] {
        hosted.update(entry)
        continue
      }
      let runner = runner(for: "\(address)")
      let hosted = HostedAddress(entry, context, hooks: runner, submit: submit)
      hosted.ended = { [weak self] in
        self?.addresses[address] = nil
        runner.idle.assumeIsolated().whenComplete { _ in
          if self?.addresses[address] == nil { self?.runners["\(address)"] = nil }
        }
      }
      hosted.host.noticeRecipients = noticeRecipients
      addresses[address] = hosted
      hosted.start(entry)
    }
  }

  func perform(_ action: ServiceAddressAction) { addresses[action.address]?.perform(action.action) }

  func setNoticeRecipients(_ noticeRecipients: ReleaseNoticeRecipients) {
    self.noticeRecipients = noticeRecipients
    for hosted in addresses.values { hosted.host.noticeRecipients = noticeRecipients }
  }

  /// Releases all service addresses. The future completes when their systemd units have stopped and
  /// their release hooks have run.
  func stop() -> EventLoopFuture<Void> {
    let stopped = addresses.values.map { $0.stop() }
    addresses = [:]
    return EventLoopFuture.andAllComplete(stopped, on: context.loop).assumeIsolated().flatMap {
      [self] in EventLoopFuture.andAllComplete(runners.values.map(\.idle), on: context.loop)
    }.nonisolated()
  }

  /// How long the kernel keeps an address without a renewal, in whole seconds. It is longer than
  /// the holder's lease, so that the nftables fence blocks traffic before the kernel removes the
  /// address.
  static func lifetime(_ times: ServiceAddressTiming) -> UInt8 {
    let seconds = (times.sublease * 3 / 2 + .nanoseconds(999_999_999)).nanoseconds / 1_000_000_000
    let limits = GuardProtocol.Limits.lifetimeSeconds
    return min(max(UInt8(clamping: seconds), limits.lowerBound), limits.upperBound)
  }
}
