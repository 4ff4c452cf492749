internal import ClientProtocol
internal import NetworkTypes
internal import RaftTypes

/// Probes for an address that is pinned to this node, but not on this host.
///
/// Either the host has rebooted, or the node's data has moved and its previous host still has the
/// pin. Until the probes go unanswered, the node neither claims the address nor confirms an unpin.
/// An answer is final for the assignment, because later silence may be a partition, which a pin
/// outlasts. The leader makes a new assignment if the answer may have come from a rejected pin.
struct PreviousHostCheck: Sendable {
  private enum State: Equatable {
    case unneeded, waiting, probing, passed
    case answered(HardwareAddress)
  }

  private var state = State.unneeded
  private var assignment: UInt64?

  var isBlocking: Bool { state != .unneeded && state != .passed }

  /// - Parameter pinned: the assignment, if it is pinned to this node.
  mutating func update(pinned: UInt64?, isHeld: Bool) {
    defer { assignment = pinned }
    if isHeld {
      state = .passed
    } else if pinned == nil {
      state = .unneeded
    } else if state == .unneeded || isBlocking && pinned != assignment {
      state = .waiting
    }
  }

  /// - Returns: whether to start probing now. Interrupted probes start again.
  mutating func takeDueProbe(canProbe: Bool) -> Bool {
    guard state == .waiting || state == .probing else { return false }
    defer { state = canProbe ? .probing : .waiting }
    return canProbe && state == .waiting
  }

  mutating func detected(_ host: HardwareAddress?) {
    if state == .probing { state = host.map(State.answered) ?? .passed }
  }

  func health(of node: NodeID) -> ServiceHealth? {
    switch state {
    case .unneeded, .passed: nil
    case .waiting, .probing: ServiceHealth(.unknown, "checking that no other host has the pin")
    case .answered(let host):
      ServiceHealth(
        .unable,
        "another host, \(host), may still have the pin; switch it off, then unpin with "
          + "--host-is-off \(node.number)")
    }
  }
}
