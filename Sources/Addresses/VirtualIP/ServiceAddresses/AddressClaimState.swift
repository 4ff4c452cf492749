/// Tracks a host's claim on one service address and selects the hook to run.
///
/// Claim and release hooks alternate, starting with `claim`. A rejected claim runs neither.
package struct AddressClaimState: Sendable {
  /// The number of the address assignment that this host is claiming or holding, or nil if there is
  /// none.
  package private(set) var number: UInt64?
  private var isHeld = false

  package init() {}

  package mutating func beginClaim(for number: UInt64) { self.number = number }

  /// Records vipguard's confirmation that the address is active on this host.
  package mutating func claimed(_ number: UInt64) -> HookSchedule.Action? {
    guard self.number == number, !isHeld else { return nil }
    isHeld = true
    return .claim
  }

  /// Records that the address was released or lost, or that the claim was rejected.
  package mutating func ended() -> HookSchedule.Action? {
    defer { self = AddressClaimState() }
    return isHeld ? .release : nil
  }
}
