package import Determinism
import Glibc
package import NetworkTypes
internal import ProcessSupport

/// One guard's nftables tables: the fences and load balancers of all its addresses. Its record of
/// them changes only after the kernel has committed a batch. Not thread-safe.
package final class GuardRuleset {
  package struct Entry {
    let address: IPAddress
    let isFullFence: Bool
    let forwarding: [PortForwardingRule]
    /// A pinned address has no fence, so a saved ruleset says nothing about it.
    package var isPinned = false

    package init(_ address: IPAddress, isFullFence: Bool, forwarding: [PortForwardingRule] = []) {
      (self.address, self.forwarding) = (address, forwarding)
      self.isFullFence = isFullFence || !forwarding.isEmpty
    }
  }

  private let socket: NetlinkSocket
  private let monitor: RulesetMonitor
  let rules: FenceRules
  private var fenced: Set<IPAddress> = []
  private(set) var full: Set<IPAddress> = []
  /// The members of `fenced` and `full` that the kernel's sets omit.
  private var pinned: Set<IPAddress> = []
  /// The load balancers in NAT mode.
  private(set) var balancers: [LoadBalancerRules.ID: LoadBalancerRules] = [:]
  let direct: DirectRuleset
  private var leases: FenceLeases
  private let renewals = RenewalSender()
  private let resets: ResetFilter
  private var isFenceSupportVerified = false
  private var inventories: [NFTable: NFTableInventory] = [:]
  private var blocksSYNs = false
  private var latency = NetlinkLatencyTracker()
  /// The length of a jiffy, which is the granularity of nftables timeouts.
  private let tick: TimeSpan
  /// Tests replace the clocks to simulate a paused process or a clock step.
  var clocks: () -> FenceDeadlines.ClockReading = FenceDeadlines.ClockReading.now

  package init(_ shared: NFTablesSocket) throws(NetworkError) {
    socket = try shared.opened()
    monitor = try RulesetMonitor(ignoring: socket)
    rules = FenceRules(of: monitor.id)
    leases = FenceLeases(rules)
    direct = DirectRuleset(of: monitor.id)
    resets = ResetFilter(of: monitor.id)
    var resolution = timespec()
    guard clock_getres(CLOCK_MONOTONIC_COARSE, &resolution) == 0 else {
      throw .system("read the kernel's timer resolution", errno)
    }
    tick = .nanoseconds(UInt64(resolution.tv_nsec))
  }

  package var id: GuardID { monitor.id }

  // MARK: Observing

  /// Becomes readable when `takeChange()` should be called.
  package var descriptor: Int32 { monitor.socket.descriptor }

  /// Whether another program may have changed the host's ruleset since the last call.
  package func takeChange() -> Bool { monitor.takeChange() }

  /// False from another program's change to the tables until they are replaced.
  package func isIntact() throws(NetworkError) -> Bool {
    monitor.update()
    guard monitor.state == .unknown else { return monitor.state == .untouched }
    var matches = true
    for table in rules.tables + direct.tables where matches {
      matches = try inventories[table, default: .init()].matches(table, by: socket)
    }
    monitor.state = matches ? .untouched : .modified
    return matches
  }

  /// What this kernel cannot do as designed for an address, and the consequence.
  package func limitation(hasTCPBalancer: Bool) -> String? {
    renewals.problem ?? (hasTCPBalancer ? resets.problem : nil)
  }

  /// Whether the address has a fence that is closed now.
  package func isClosed(_ address: IPAddress) -> Bool {
    guard !pinned.contains(address) else { return false }
    guard let end = leases.closingTime(of: address) else { return fenced.contains(address) }
    return clocks().boot >= end
  }

  /// The source addresses of the address's load balancers.
  package func sources(of address: IPAddress) -> [IPAddress] {
    balancers.values.filter { $0.address == address }.map(\.source)
  }

  // MARK: Installing

  /// Makes `entries` the whole of the rules. Each load balancer takes its own transaction because
  /// of its size, in an order that never leaves one without its full fence.
  package func install(_ entries: [Entry], replacing: Bool) throws(NetworkError) {
    guard replacing || !entries.isEmpty || !fenced.isEmpty else { return }
    defer { resets.update(to: entries, by: socket) }
    let wanted = entries.flatMap { entry in
      entry.forwarding.filter { !$0.isDirect }
        .map { LoadBalancerRules(address: entry.address, rule: $0) }
    }
    let newFull = Set(entries.filter(\.isFullFence).map(\.address) + wanted.map(\.source))
    let newFenced = newFull.union(entries.lazy.map(\.address))
    let newPinned = Set(entries.lazy.filter(\.isPinned).map(\.address))
    if replacing || fenced.isEmpty || entries.isEmpty {
      try replaceTables(fenced: newFenced, full: newFull, pinned: newPinned)
    } else {
      try direct.removeAll(where: { !newFull.contains($0.address) }, commit: commitDirectModeBatch)
      // A port that changes its mode must not reach this host's own service in between.
      try setDirectBalancers(of: entries.filter { full.contains($0.address) })
      let kept = Set(wanted.lazy.map(\.id))
      for (id, old) in balancers {
        if !kept.contains(id) {
          try setBalancer(nil, id)
        } else if !newFull.contains(old.source) {
          // Deleting it until its new source has a fence would expose this host's own port.
          var rule = old.rule
          rule.source = nil
          try setBalancer(LoadBalancerRules(address: id.address, rule: rule), id)
        }
      }
      try close(Array(fenced.subtracting(newFenced)))
      // An existing fence is lifted only after the load balancers are installed.
      let unfenced = newPinned.subtracting(fenced.subtracting(pinned))
      try updateSets(fenced: newFenced, full: newFull, pinned: unfenced)
    }
    for new in wanted where new != balancers[new.id] { try setBalancer(new, new.id) }
    try setDirectBalancers(of: entries)
    let forwarding = Dictionary(entries.map { ($0.address, $0.forwarding) }, uniquingKeysWith: +)
    try direct.removeAll(
      where: { forwarding[$0.address]?.contains($0.rule) != true }, commit: commitDirectModeBatch)
    let lifted = newPinned.subtracting(pinned)
    guard !lifted.isEmpty else { return }
    try updateSets(fenced: fenced, full: full, pinned: newPinned)
    try close(Array(lifted))
  }

  private func updateSets(fenced: Set<IPAddress>, full: Set<IPAddress>, pinned: Set<IPAddress>)
    throws(NetworkError)
  {
    var batch = NFTablesBatch(rules.inet)
    let sets = [(FenceRules.fenced, self.fenced, fenced), (FenceRules.full, self.full, full)]
    for (set, old, new) in sets {
      rules.update(set, from: old.subtracting(self.pinned), to: new.subtracting(pinned), in: &batch)
    }
    try commit(&batch, "update the nftables fence")
    (self.fenced, self.full, self.pinned) = (fenced, full, pinned)
  }

  /// Makes the connections of the address's direct load balancers continue on their backends.
  package func restoreDirectFlows(_ flows: [FlowOverride], of address: IPAddress)
    throws(NetworkError)
  {
    try direct.restore(flows, of: address, commit: commitDirectModeBatch)
  }

  /// Sets the addresses that accept no new TCP connections. Replacing the tables clears them.
  package func blockSYNs(to addresses: [IPAddress]) throws(NetworkError) {
    let wanted = addresses.filter(fenced.contains)
    var batch = NFTablesBatch(rules.inet)
    if blocksSYNs { SYNBlockRules.delete(in: &batch) }
    if !wanted.isEmpty { SYNBlockRules.add(for: wanted, in: &batch) }
    try commit(&batch, "update the rules that hold new connections")
    blocksSYNs = !wanted.isEmpty
  }

  private func setDirectBalancers(of entries: [Entry]) throws(NetworkError) {
    for entry in entries {
      for rule in entry.forwarding where rule.isDirect {
        try direct.set(rule, of: entry.address, commit: commitDirectModeBatch)
      }
    }
  }

  /// Commits a batch for direct mode. It reports `unsupported` as `refused`, because callers take
  /// `unsupported` to mean that the kernel has no fence.
  private func commitDirectModeBatch(_ batch: inout NFTablesBatch, _ operation: String)
    throws(NetworkError)
  {
    do { try commit(&batch, operation) } catch .unsupported {
      throw .refused(operation: operation, code: EOPNOTSUPP)
    }
  }

  private func replaceTables(fenced: Set<IPAddress>, full: Set<IPAddress>, pinned: Set<IPAddress>)
    throws(NetworkError)
  {
    var batch = NFTablesBatch(rules.inet)
    for table in rules.tables + direct.tables {
      batch.table = table
      batch.deleteTable()
    }
    if !fenced.isEmpty {
      rules.addTables(in: &batch)
      rules.update(FenceRules.fenced, from: [], to: fenced.subtracting(pinned), in: &batch)
      rules.update(FenceRules.full, from: [], to: full.subtracting(pinned), in: &batch)
    } else if !isFenceSupportVerified {
      // A standby has no rules, but must know whether it could fence an address.
      rules.addTables(in: &batch)
      for table in rules.tables {
        batch.table = table
        batch.deleteTable()
      }
    }
    // Notifications that are queued now concern the old tables.
    monitor.update()
    let operation = "install the nftables fence"
    do { try commit(&batch, operation) } catch .refused(_, ENOENT), .unsupported {
      // The batch refers to no existing object, so the kernel lacks a family or an expression.
      if !fenced.isEmpty || !isFenceSupportVerified { throw .unsupported(operation) }
    }
    isFenceSupportVerified = true
    monitor.state = .untouched
    (self.fenced, self.full, self.pinned) = (fenced, full, pinned)
    (balancers, leases) = ([:], FenceLeases(rules))
    blocksSYNs = false
    direct.recordTablesDeleted()
  }

  private func setBalancer(
    _ new: LoadBalancerRules?, _ id: LoadBalancerRules.ID, canReject: Bool = true
  ) throws(NetworkError) {
    var (batch, next, old) = (NFTablesBatch(rules.inet), balancers, balancers[id])
    next[id] = new
    if balancers.isEmpty { LoadBalancerDispatch.addHooks(in: &batch) }
    new?.set(replacing: old, canReject: canReject, in: &batch)
    if old?.source != new?.source {
      for address in Set([id.address, old?.source, new?.source].compactMap { $0 }) {
        let uses = { (it: LoadBalancerRules) in it.address == address || it.source == address }
        LoadBalancerDispatch.update(
          address, to: next.values.filter(uses).sorted { $0.rule.listener < $1.rule.listener },
          isNew: !balancers.values.contains(where: uses), in: &batch)
      }
    }
    if new == nil { old?.delete(in: &batch) }
    if next.isEmpty { LoadBalancerDispatch.deleteHooks(in: &batch) }
    do { try commit(&batch, "update the load balancer rules of \(id.address)") } catch {
      // Older kernels cannot reject in prerouting.
      if canReject, new?.rule.buckets.isEmpty == true {
        return try setBalancer(new, id, canReject: false)
      }
      // Report `refused`, because callers take `unsupported` to mean that the kernel has no fence.
      guard case .unsupported(let operation) = error else { throw error }
      throw .refused(operation: operation, code: EOPNOTSUPP)
    }
    balancers = next
  }

  // MARK: Opening and closing

  /// How long before its deadline a fence closes. It covers the netlink call's latency plus two
  /// jiffies: a timeout starts only when the message reaches the kernel, may start one jiffy late,
  /// and may last one jiffy too long.
  var margin: TimeSpan { tick * 2 + max(latency.allowance, Limits.minCallAllowance) }

  /// Lets each address's traffic pass until its deadline minus `margin`.
  /// - Returns: the addresses that were closed instead, because their deadline is too near or the
  ///   netlink calls took too long.
  package func open(_ requests: [(address: IPAddress, until: Instant)]) throws(NetworkError)
    -> [IPAddress]
  {
    guard !requests.isEmpty else { return [] }
    // A renewal would succeed in a reloaded copy of the tables, but open nothing.
    monitor.update()
    guard monitor.state != .modified, requests.allSatisfy({ fenced.contains($0.address) }) else {
      throw .refused(operation: "open the nftables fence", code: ENOENT)
    }
    var pending: [Instant: Set<IPAddress>] = [:]
    for request in requests { pending[request.until, default: []].insert(request.address) }
    pending = pending.filter { !renewByPacket($0.value, until: $0.key) }
    var allowance = TimeSpan.zero
    for _ in 0..<Limits.openAttempts where !pending.isEmpty {
      let usesPackets = renewals.isAvailable(at: BootClock.now())
      var opened: [Instant]
      do throws(NetworkError) {
        opened = try attemptOpening(pending, usesPackets: usesPackets, allowance: &allowance)
      } catch {
        guard usesPackets else { throw error }
        opened = try attemptOpening(pending, usesPackets: false, allowance: &allowance)
        renewals.pause(because: "the kernel rejects the rules for renewal by packets")
      }
      for deadline in opened { pending[deadline] = nil }
    }
    let failed = pending.values.joined().sorted()
    try close(failed)
    return failed
  }

  /// Extends the lease with loopback frames. Returns whether the kernel is certain to close the
  /// fences by the deadline, and not much earlier. If not, a transaction must replace the lease.
  private func renewByPacket(_ addresses: Set<IPAddress>, until deadline: Instant) -> Bool {
    guard let (lease, renewal) = leases.renewal(of: addresses, until: deadline) else {
      return false
    }
    let start = clocks()
    guard let limits = FenceDeadlines(until: deadline, at: start, margin: margin),
      let (frames, timeout, receipt) = renewal.frames(for: limits),
      renewals.send(frames, receipt: receipt, in: renewal.set, of: rules.tables, by: socket)
    else { return false }
    let end = clocks().boot
    latency.record(end.since(start.boot))
    leases.recordRenewal(of: lease, until: deadline, closingAt: start.boot + timeout)
    return end + timeout + tick * 2 <= deadline
  }

  /// Returns the deadlines by which the kernel is certain to close the fences that it has opened.
  /// - Parameter allowance: the call latency to expect. It is raised for the next attempt.
  private func attemptOpening(
    _ groups: [Instant: Set<IPAddress>], usesPackets: Bool, allowance: inout TimeSpan
  )
    throws(NetworkError) -> [Instant]
  {
    let operation = "open the nftables fence"
    var (batch, next) = (NFTablesBatch(rules.inet), leases)
    var timeouts: [(deadline: Instant, timeout: TimeSpan)] = []
    var isRenewalOnly = true
    let start = clocks()
    for (deadline, addresses) in groups {
      // After a slow call, closing a little earlier is better than failing again.
      let quarter = TimeSpan.nanoseconds(deadline.since(start.boot).nanoseconds / 4)
      let margin = max(margin, tick * 2 + min(allowance, quarter))
      // Some kernels round a timeout of less than a jiffy to zero, which means no timeout.
      guard let limits = FenceDeadlines(until: deadline, at: start, margin: margin),
        .milliseconds(limits.timeout) >= tick
      else { continue }
      let timeout = TimeSpan.milliseconds(limits.timeout)
      timeouts.append((deadline, timeout))
      if batch.byteCount > Limits.batchBytes { try commit(&batch, next, operation) }
      let (lease, unassigned) = next.renew(
        addresses, until: deadline, to: limits, closingAt: start.boot + timeout,
        usesPackets: usesPackets, in: &batch)
      for address in unassigned {
        isRenewalOnly = false
        next.assign(address, to: lease, in: &batch)
        if batch.byteCount > Limits.batchBytes { try commit(&batch, next, operation) }
      }
    }
    try commit(&batch, next, operation)
    // Assume that the kernel started the timeouts just as the call returned.
    let end = clocks().boot
    allowance = max(allowance, Limits.maxCallAllowance, end.since(start.boot) * 2)
    if isRenewalOnly { latency.record(end.since(start.boot)) }
    return timeouts.filter { end + $0.timeout + tick * 2 <= $0.deadline }.map(\.deadline)
  }

  /// Closes the fences. Idempotent.
  package func close(_ addresses: [IPAddress]) throws(NetworkError) {
    let operation = "close the nftables fence"
    var (batch, next) = (NFTablesBatch(rules.inet), leases)
    for address in addresses {
      next.assign(address, to: nil, in: &batch)
      if batch.byteCount > Limits.batchBytes { try commit(&batch, next, operation) }
    }
    try commit(&batch, next, operation)
  }

  private func commit(_ batch: inout NFTablesBatch, _ next: FenceLeases, _ operation: String)
    throws(NetworkError)
  {
    try commit(&batch, operation)
    leases = next
  }

  /// Sends the batch and empties it.
  private func commit(_ batch: inout NFTablesBatch, _ operation: String) throws(NetworkError) {
    guard batch.byteCount > 0 else { return }
    try socket.request(batch.messages, operation)
    for (table, change) in batch.changes { inventories[table, default: .init()].apply(change) }
    batch = NFTablesBatch(rules.inet)
  }
}
