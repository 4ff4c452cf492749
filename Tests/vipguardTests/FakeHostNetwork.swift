import Determinism
import GuardProtocol
import NetworkTypes

@testable import AddressGuard

/// An in-memory host network with a manual clock. It models fence and address expiry and records
/// every action.
final class FakeHostNetwork: HostNetwork {
  enum Action: Hashable {
    case prepared, tornDown, kept, removed, opened, closed, announced, probed, reset,
      sentReleaseNotice
    case tickled(Int)
  }

  var clock = Instant(nanoseconds: 1_000_000_000)
  private(set) var actions: [Action] = []
  /// When the fence closes, or nil if it is closed.
  private(set) var openUntil: Instant?
  /// When the address expires, or nil if it is not configured.
  private(set) var configuredUntil: Instant?
  private var lifetime = TimeSpan.zero

  // Fault injection settings.
  var status: GuardedAddressStatus
  var prepareError: HostNetworkError?
  var restoreError: HostNetworkError?
  var carrier = true
  var failing: Set<Action> = []
  /// How far each call that opens the fence advances the clock.
  var openLatency = TimeSpan.zero

  init(tier: GuardFencingTier = .fence) throws {
    status = GuardedAddressStatus(tier: tier, hardware: try GuardFixtures.hardware(1))
  }

  func now() -> Instant { clock }

  func advanceClock(_ span: TimeSpan) { clock = clock + span }

  /// Whether the address can be reached through this host.
  var isServing: Bool {
    guard let configuredUntil, clock < configuredUntil else { return false }
    guard status.tier == .fence else { return true }
    return openUntil.map { clock < $0 } ?? false
  }

  /// Returns and clears the recorded actions.
  func takeActions() -> [Action] {
    defer { actions = [] }
    return actions
  }

  /// Simulates another program removing the address.
  func removeExternally() { configuredUntil = nil }

  func prepare(
    _ interfaceAddress: GuardHello.InterfaceAddress, for hello: GuardHello
  ) throws(HostNetworkError) -> GuardedAddressStatus {
    if let prepareError { throw prepareError }
    lifetime = .seconds(UInt64(hello.lifetimeSeconds))
    actions.append(.prepared)
    return status
  }

  func forward(_ forwarding: PortForwardingRule?, at interfaceAddress: GuardHello.InterfaceAddress)
    throws(HostNetworkError)
  {
    if let prepareError { throw prepareError }
  }

  func tearDown() {
    actions.append(.tornDown)
    openUntil = nil
    configuredUntil = nil
  }

  func hasCarrier(_ interfaceAddress: GuardHello.InterfaceAddress) -> Bool { carrier }

  func addOrRenew(_ interfaceAddress: GuardHello.InterfaceAddress) throws(HostNetworkError) {
    try attempt(.kept)
    configuredUntil = clock + lifetime
  }

  func remove(_ interfaceAddress: GuardHello.InterfaceAddress) throws(HostNetworkError) {
    try attempt(.removed)
    configuredUntil = nil
  }

  func open(_ interfaceAddress: GuardHello.InterfaceAddress, until: Instant)
    throws(HostNetworkError) -> Bool
  {
    try attempt(.opened)
    clock = clock + openLatency
    // Without a fence, the kernel does not enforce the deadline.
    guard status.tier == .fence else { return true }
    openUntil = clock < until ? until : nil
    return clock < until
  }

  func closeFence(_ interfaceAddress: GuardHello.InterfaceAddress) throws(HostNetworkError) {
    try attempt(.closed)
    openUntil = nil
  }

  func restoreRules(of interfaceAddress: GuardHello.InterfaceAddress) throws(HostNetworkError) {
    if let restoreError { throw restoreError }
  }

  func announce(_ interfaceAddress: GuardHello.InterfaceAddress) { actions.append(.announced) }
  func probe(_ interfaceAddress: GuardHello.InterfaceAddress) { actions.append(.probed) }
  func resetConnections(of interfaceAddress: GuardHello.InterfaceAddress) { actions.append(.reset) }
  private var releaseNotice: [UInt8]?

  func storeReleaseNotice(_ bytes: [UInt8]) { releaseNotice = bytes }

  func sendReleaseNotice() { if releaseNotice != nil { actions.append(.sentReleaseNotice) } }

  func discardReleaseNotice() { releaseNotice = nil }

  func tickle(_ flows: [Flow]) { actions.append(.tickled(flows.count)) }

  private func attempt(_ action: Action) throws(HostNetworkError) {
    actions.append(action)
    if failing.contains(action) { throw HostNetworkError("no \(action)") }
  }
}
