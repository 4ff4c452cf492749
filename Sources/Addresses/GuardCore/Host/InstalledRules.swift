import Determinism
import GuardProtocol
import NetworkTypes

/// What is known about this guard's nftables rules in the kernel.
final class InstalledRules {
  enum State: Equatable {
    case intact
    /// The rules were intact, but the latest query failed.
    case unverified(String)
    case needsRewrite
    /// No address is held in this state.
    case failed(String, retryAt: Instant)
    /// There are no rules, and only address lifetimes end leases. The tier is what kvnode is told.
    case absent(GuardFencingTier)
  }

  private let kernel: any HostNetwork
  private var budget = Limits.ruleRepairs
  private(set) var state: State
  private(set) var wasEverInstalled = false
  /// When the installed rules must next be replaced by the desired ones.
  private(set) var updateAt = Instant.distantFuture

  init(_ kernel: any HostNetwork, isEnabled: Bool) {
    self.kernel = kernel
    state = isEnabled ? .needsRewrite : .absent(.fence)
  }

  var tier: GuardFencingTier { if case .absent(let tier) = state { tier } else { .fence } }
  var isAbsent: Bool { if case .absent = state { true } else { false } }
  var failure: String? { if case .failed(let reason, _) = state { reason } else { nil } }
  /// Why the rules could not be verified, if the latest query failed.
  var doubt: String? { if case .unverified(let reason) = state { reason } else { nil } }
  private var isInstalled: Bool { state == .intact || doubt != nil }

  func scheduleUpdate(at time: Instant = .immediately) { updateAt = min(updateAt, time) }

  func distrust() { if isInstalled { state = .needsRewrite } }

  func verify() {
    if case .failed(_, let retryAt) = state, kernel.now() >= retryAt { state = .needsRewrite }
    guard isInstalled else { return }
    do throws(HostNetworkError) {
      state = try kernel.areRulesIntact() ? .intact : .needsRewrite
    } catch {
      state = .unverified(error.description)
    }
  }

  /// Changes the rules that differ. Does nothing if a rewrite has to come first.
  func update(to rules: [AddressRules]) throws(HostNetworkError) {
    updateAt = .distantFuture
    if isInstalled { try kernel.install(rules, replacing: false) }
  }

  /// Replaces all rules, which closes every fence.
  func rewrite(_ rules: [AddressRules]) throws(HostNetworkError) {
    do throws(HostNetworkError) { try kernel.install(rules, replacing: true) } catch {
      // Never fall back once a fence was reported: peers then do not wait for the address to
      // expire.
      guard error.isUnsupported, !wasEverInstalled else { throw error }
      state = .absent(.lifetimeOnly(error.description))
      return
    }
    wasEverInstalled = true
    if failure == nil { state = .intact }
  }

  func spendRepair() -> Bool { budget.spend(at: kernel.now()) }

  func fail(_ reason: String) {
    state = .failed(reason, retryAt: kernel.now() + Limits.repairPause)
  }

  /// - Returns: the addresses whose deadline was too near.
  func open(_ leases: [(address: IPAddress, until: Instant)]) throws(HostNetworkError)
    -> [IPAddress]
  {
    isAbsent || leases.isEmpty ? [] : try kernel.openFences(leases)
  }

  func close(_ addresses: [IPAddress]) {
    guard !isAbsent else { return }
    do throws(HostNetworkError) { try kernel.closeFences(addresses) } catch { distrust() }
  }
}
