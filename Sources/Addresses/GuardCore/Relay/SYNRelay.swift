import Determinism
import NetworkTypes

/// Holds the SYNs that arrive during a planned handover, and passes them to the next holder
/// (decision 74). A client would repeat a dropped SYN only after a second.
///
/// No lease depends on the relay, so its failures are only logged.
struct SYNRelay {
  private enum Phase: Equatable {
    /// This host holds the address, and drops its SYNs.
    case draining
    case released
    case relaying(to: HardwareAddress, from: Instant)
    /// This host accepts connections again. Injecting the SYNs would bypass its firewall, so their
    /// clients are made to repeat them.
    case resumed
  }

  private struct Handover {
    let placement: AddressPlacement
    var phase: Phase
    var end: Instant
    var held: ArraySlice<CapturedSYN>
  }

  private let kernel: any HostNetwork
  private let log: GuardLogger
  private var handovers = SortedMap<IPAddress, Handover>()
  /// How many more captured frames the current handovers may read.
  private var budget = 0
  /// What the kernel has been set to. Nil after a failure, which the next step retries.
  private var captured: [IPAddress]? = []
  private var blocked: [IPAddress]? = []
  /// Addresses that this host's own clients may be waiting for. Relaying cannot help those clients:
  /// a new holder discards packets from outside that have a local source address, and an old holder
  /// sends its SYNs by a neighbor entry from before its hold.
  private var newlyServed: [IPAddress] = []
  /// Addresses that need a second reset. A local client that reconnects between the first one and
  /// the address's removal gets that address as its source, and would hang.
  private var newlyReleased: [IPAddress] = []
  private(set) var deadline = Instant.distantFuture

  init(_ kernel: any HostNetwork, log: GuardLogger) { (self.kernel, self.log) = (kernel, log) }

  var isActive: Bool { !handovers.isEmpty }

  /// The addresses whose announcements are needed, even if their channel has ended.
  var placements: [AddressPlacement] { handovers.values.map(\.placement) }

  // MARK: Inputs

  /// Takes effect in `updateKernel`.
  mutating func drain(_ placements: [AddressPlacement]) {
    for placement in placements {
      handovers[placement.address] = Handover(
        placement: placement, phase: .draining, end: kernel.now() + Limits.drainTimeout,
        held: handovers[placement.address]?.held ?? [])
    }
    budget = handovers.values.reduce(Limits.capturedSYNs) { $0 - $1.held.count }
    wake(after: Limits.relayPollPeriod)
  }

  mutating func recordRelease(of address: IPAddress) {
    newlyServed.removeAll { $0 == address }
    if handovers[address] != nil { newlyReleased.append(address) }
    enter(.released, address, for: Limits.successorTimeout)
  }

  /// Records that this host accepts connections, after a claim or an abandoned handover.
  mutating func resume(_ addresses: [IPAddress]) {
    for address in addresses { enter(.resumed, address, for: .zero) }
    newlyReleased.removeAll(where: addresses.contains)
    newlyServed += addresses
    wake(after: Limits.relayDelay)
  }

  mutating func recordAnnouncement(of address: IPAddress, by holder: HardwareAddress) {
    let phase = Phase.relaying(to: holder, from: kernel.now() + Limits.relayDelay)
    switch handovers[address]?.phase {
    case nil, .draining, .resumed, .relaying(to: holder, from: _): return
    case .released:
      enter(phase, address, for: Limits.relayDuration)
      newlyServed.append(address)
    case .relaying(_, let from): handovers[address]?.phase = .relaying(to: holder, from: from)
    }
    wake(after: Limits.relayDelay)
  }

  mutating func prepareForExit() {
    let end = kernel.now() + Limits.successorTimeoutAtExit
    handovers.updateAll { $1.end = min($1.end, end) }
  }

  private mutating func enter(_ phase: Phase, _ address: IPAddress, for span: TimeSpan) {
    let end = kernel.now() + span
    _ = handovers.update(address) { ($0.phase, $0.end) = (phase, end) }
  }

  private mutating func wake(after span: TimeSpan) { deadline = min(deadline, kernel.now() + span) }

  // MARK: Work

  /// Captures before it blocks, so that no SYN is dropped without a copy.
  mutating func updateKernel() {
    let wanted = budget > 0 ? handovers.keys : []
    if wanted != captured {
      let isSet = log.attempt { () throws(HostNetworkError) in try kernel.syns.capture(wanted) }
      captured = isSet ? wanted : nil
    }
    let draining = handovers.filter { $1.phase == .draining }.map(\.0)
    if draining != blocked {
      let isSet = log.attempt { () throws(HostNetworkError) in try kernel.syns.block(draining) }
      blocked = isSet ? draining : nil
    }
  }

  /// Reads and relays a bounded number of SYNs, and ends the handovers that are over.
  mutating func step() {
    let now = kernel.now()
    deadline = .distantFuture
    handovers.updateAll { if $1.phase == .draining, now >= $1.end { $1.phase = .resumed } }
    updateKernel()
    let hasUnread = read()
    let hasUnsent = send(at: now)
    handovers.removeAll {
      now >= $1.end && ($1.phase == .released || ($1.held.isEmpty && !hasUnread))
    }
    updateKernel()
    wakeLocalClients()
    if hasUnread || hasUnsent { wake(after: Limits.relayStepPause) }
    if isActive || captured != [] || blocked != [] { wake(after: Limits.relayPollPeriod) }
  }

  private mutating func wakeLocalClients() {
    log.attempt { () throws(HostNetworkError) in
      if !newlyServed.isEmpty { try kernel.syns.tickleLocalClients(of: newlyServed) }
      if !newlyReleased.isEmpty { try kernel.resetConnections(of: newlyReleased) }
    }
    (newlyServed, newlyReleased) = ([], [])
  }

  /// Returns whether more frames may be waiting.
  private mutating func read() -> Bool {
    guard isActive, budget > 0 else { return false }
    var batch: (frames: [CapturedSYN?], hasMore: Bool) = ([], false)
    log.attempt { () throws(HostNetworkError) in batch = try kernel.syns.read() }
    for case let syn? in batch.frames.prefix(budget) {
      // A SYN from another interface would reach the next holder in the wrong firewall zone.
      _ = handovers.update(syn.flow.local) {
        if $0.placement.link.index == syn.link { $0.held.append(syn) }
      }
    }
    budget -= batch.frames.count
    if budget <= 0 {
      log.writeOnce(
        "a handover reached its limit of \(Limits.capturedSYNs) held SYNs; further clients connect "
          + "a second later")
    }
    return batch.hasMore
  }

  /// Sends a batch of held SYNs. Returns whether more remain that need not wait for a next holder.
  private mutating func send(at now: Instant) -> Bool {
    var (left, hasUnsent) = (Limits.relayedSYNsPerStep, false)
    let (syns, log) = (kernel.syns, log)
    handovers.updateAll { _, handover in
      var (holder, start) = (HardwareAddress?.none, now)
      switch handover.phase {
      case .draining, .released: return
      case .relaying(let next, let from): (holder, start) = (next, from)
      case .resumed: break
      }
      let link = handover.placement.link
      while now >= start, left > 0, let syn = handover.held.popFirst() {
        left -= 1
        log.attempt { () throws(HostNetworkError) in
          guard let holder else { return try syns.tickleClient(of: syn, on: link) }
          try syns.relay(syn, to: holder, on: link)
        }
      }
      if !handover.held.isEmpty { hasUnsent = true }
    }
    return hasUnsent
  }
}
