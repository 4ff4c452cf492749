/// What a host has of one service address, and which hook that calls for.
///
/// The hooks alternate, `claim` first. A host that asked for the address and did not get it runs
/// neither.
package struct HostHold: Sendable {
  /// The hold that the guard was asked for, and has not let go.
  package private(set) var number: UInt64?
  private var isHeld = false

  package init() {}

  /// The guard is asked to claim the address.
  package mutating func ask(for number: UInt64) { self.number = number }

  /// The guard says that the address answers here.
  package mutating func claimed(_ number: UInt64) -> HookSchedule.Verb? {
    guard self.number == number, !isHeld else { return nil }
    isHeld = true
    return .claim
  }

  /// The address was let go, lost or refused.
  package mutating func ended() -> HookSchedule.Verb? {
    defer { self = HostHold() }
    return isHeld ? .release : nil
  }
}
