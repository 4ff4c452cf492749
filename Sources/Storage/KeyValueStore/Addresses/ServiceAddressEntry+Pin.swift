internal import ClientProtocol
internal import RaftTypes

// Invariant: a pinned address is neither revoked, nor being moved or removed.
extension ServiceAddressEntry {
  /// The result of a change that would take the address from its holder, if it is pinned.
  var pinRejection: StoreRejection? {
    hold.flatMap { $0.pin == nil ? nil : .servicePinned(node: $0.node.number) }
  }

  mutating func apply(_ change: AddressPinChange, at index: LogIndex, time: LogTime)
    -> StoreRejection?
  {
    switch change {
    case .pin:
      guard roster == nil, !service.options.isQuorumOptional else { return .serviceNeedsNoQuorum }
      guard let current = hold, !current.isRevoked, current.retired == nil, !isLeaving else {
        return .serviceUnsettled
      }
      hold?.pin = AddressPin(at: index)
      hold?.pin?.isRestored = current.pin?.isRestored ?? false
      requestedHolder = nil
    case .unpin:
      guard hold?.pin?.isEnding == false else { break }
      hold?.pin?.isEnding = true
      hold?.pin?.index = index
    case .hostIsOff(let node):
      if let roster, roster.retiring.contains(node) {
        let retiring = roster.retiring.filter { $0 != node }
        setRoster(hosts: roster.hosts, retiring: retiring, at: index)
      }
      guard hold?.pin != nil else { break }
      guard hold?.node == node else { return pinRejection }
      hold?.pin = nil
      hold?.isRevoked = true
    case .end(let assignment, let confirmed):
      if hold?.number == assignment, hold?.pin?.index == confirmed { hold?.pin = nil }
    case .adopt(let replaced, let next, let isForced):
      guard hold?.number == replaced, !isLeaving, roster == nil else { break }
      adopt(next, isForced: isForced, at: index, time: time)
    }
    return nil
  }

  private mutating func adopt(
    _ next: ServiceAddressOperation.Assignment, isForced: Bool, at index: LogIndex, time: LogTime
  ) {
    if var current = hold, current.node == next.node, current.pin != nil {
      (current.number, current.runID, current.releaseDelay) = (
        index.number, next.runID, next.releaseDelay
      )
      current.pin?.isRestored = false
      hold = current
    } else if isForced {
      end(at: time)
      hold = AddressAssignment(
        number: index.number, node: next.node, runID: next.runID, releaseDelay: next.releaseDelay,
        since: time,
        reason: next.reason)
      hold?.pin = AddressPin(at: index)
      hold?.pin?.isForced = true
      requestedHolder = nil
    }
  }
}
