import NetworkTypes

/// A direct load balancer as it is installed. Rules and flows identify a backend by a packet mark.
struct DirectBalancer {
  struct Backend {
    let target: PortForwardingRule.Target
    /// Never reused, so that an evicted flow does not return with its backend.
    var mark: UInt32
    /// Consecutive scans that found no flow since the backend was removed from the rule.
    var emptyScans = 0
  }

  /// Identifies the load balancer among all that this vipguard process has ever installed.
  let id: UInt32
  let address: IPAddress
  private(set) var rule: PortForwardingRule
  /// The rule's targets, then the removed ones that may still have TCP connections, latest first.
  var backends: [Backend] = []

  init(id: UInt32, _ address: IPAddress, _ rule: PortForwardingRule) {
    (self.id, self.address, self.rule) = (id, address, rule)
  }

  /// - Parameter others: further backends that have connections.
  mutating func update(
    to new: PortForwardingRule, keeping others: [PortForwardingRule.Target] = [],
    newMark: () -> UInt32
  ) {
    let inUse = backends.filter { $0.emptyScans < Limits.Direct.emptyScans }.map(\.target)
    var seen: Set<PortForwardingRule.Target> = []
    let targets = (new.targets + (new.isUDP ? [] : inUse + others))
      .filter { seen.insert($0).inserted }.prefix(new.targets.count + Limits.Direct.removedBackends)
    let evicted = new.evicted.filter { new.evicts($0) && !rule.evicts($0) }
    let marks = marks
    backends = targets.map {
      Backend(target: $0, mark: (evicted.contains($0) ? nil : marks[$0]) ?? newMark())
    }
    rule = new
  }

  var marks: [PortForwardingRule.Target: UInt32] {
    backends.reduce(into: [:]) { $0[$1.target] = $1.mark }
  }
}
