internal import ClientProtocol
internal import RaftTypes

// Invariant: an assignment is replaced before its lease has ended only while `isOnSegment`. Once
// the roster is gone, the address therefore has one holder again.
extension ServiceAddressEntry {
  mutating func apply(_ change: SegmentChange, at index: LogIndex, time: LogTime) {
    switch change {
    case .roster(let replaced, let hosts, let retiring):
      let mayEnlist = service.options.isQuorumOptional && !isLeaving && hold?.pin == nil
      guard roster?.index ?? .zero == replaced, hosts.isEmpty || mayEnlist else { return }
      setRoster(hosts: hosts, retiring: retiring, at: index)
    case .place(let replaced, let next):
      guard isOnSegment, hold?.number == replaced else { return }
      let now = min(time.milliseconds, SegmentView.tokenLimit) * 1000
      if let token = next.pinToken {
        // A node with a new token after a restart has not held the address all along.
        if hold?.node != next.node || hold?.runID != next.runID && hold?.token != token {
          show(next.node, token: min(token, now))
        }
        hold?.token = token
        hold?.isRevoked = false
        // A requested move stays pending until the hosts have carried it out.
        if requestedHolder == next.node { requestedHolder = nil }
      } else {
        show(next.node, token: now, reason: next.reason)
      }
      hold?.number = index.number
      hold?.runID = next.runID
      hold?.releaseDelay = next.releaseDelay
    case .overlap(let node, let period): recordOverlap(of: node, period)
    }
  }

  mutating func setRoster(hosts: [NodeID], retiring: [NodeID], at index: LogIndex) {
    var changed = roster ?? SegmentRoster()
    (changed.hosts, changed.retiring, changed.index) = (hosts, retiring, index)
    roster = changed.nodes.isEmpty ? nil : changed
  }
}
