/// Tracks whether this host has acquired one service address (a floating IP), and decides which
/// action the operator's hook program must run.
///
/// The `claim` and `release` actions alternate, starting with `claim`. Neither runs if the attempt
/// to acquire the address is rejected.
package struct AddressClaimState: Sendable {
  /// The ID of the assignment under which this host is acquiring or holding the address, or nil if
  /// there is none.
  package private(set) var number: UInt64?
  private var isHeld = false

  package init() {}

  package mutating func beginClaim(for number: UInt64) { self.number = number }

  /// Records vipguard's confirmation that the address is active on this host.
  package mutating func claimed(_ number: UInt64) -> AddressHookScheduler.Action? {
    guard self.number == number, !isHeld else { return nil }
    isHeld = true
    return .claim
  }

  /// Records that the address was released or lost, or that the claim was rejected.
  package mutating func ended() -> AddressHookScheduler.Action? {
    defer { self = AddressClaimState() }
    return isHeld ? .release : nil
  }
}
