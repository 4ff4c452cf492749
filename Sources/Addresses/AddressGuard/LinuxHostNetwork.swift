import CProcess
import Determinism
import Glibc
import GuardProtocol
import LinuxNetwork
import NetworkTypes

/// The production `HostNetwork`, which controls the Linux kernel through rtnetlink, nf_tables and
/// packet sockets.
final class LinuxHostNetwork: HostNetwork {
  /// The kernel resources of one guarded address.
  private final class AddressState {
    let entry: GuardHello.InterfaceAddress
    let lifetime: UInt32
    let interface: NetworkInterface
    let lease: AddressLease
    /// The nftables rules that block the address's traffic when there is no valid lease. Nil if the
    /// kernel does not support them.
    var fence: AddressFence?
    /// The time until which the fence lets the address's traffic pass; nil while the fence is
    /// closed.
    var openUntil: Instant?
    let neighbors: NeighborDiscoverySocket
    let monitor: InterfaceMonitor
    var hasCarrier: Bool
    /// Whether the address was added and not removed since.
    var isAdded = false
    var balancer: (rules: PortForwardingRule, table: InstalledNFTable)?
    /// The host that last probed for the address.
    var lastProber: HardwareAddress?

    init(
      _ entry: GuardHello.InterfaceAddress, lifetime: UInt32, interface: NetworkInterface,
      lease: AddressLease, fence: AddressFence?, neighbors: NeighborDiscoverySocket,
      monitor: InterfaceMonitor
    ) {
      self.entry = entry
      self.lifetime = lifetime
      self.interface = interface
      self.lease = lease
      self.fence = fence
      self.neighbors = neighbors
      self.monitor = monitor
      hasCarrier = interface.isUp && interface.hasCarrier
    }
  }

  private let enforcesLeases: Bool
  private let noticeSockets: ReleaseNoticePeerSockets
  private let nftSocket: NFTablesSocket
  private var states: [AddressState] = []
  private var releaseNotice: AddressReleaseNotice?
  private var receivedSockets: [ReceivedSocketDescriptor] = []
  /// Events that were read but not yet returned by `events()`.
  private var pending: [HostNetworkEvent] = []

  /// - Parameter enforcesLeases: false only in negative-control tests, which check that the test
  ///   harness detects an unsafe setup. Passing false disables the nftables fence, address expiry
  ///   and conflict probing without informing kvnode.
  /// - Parameter noticeSockets: the sockets for release notices, shared by all connections of one
  ///   node.
  /// - Parameter nftSocket: the nftables socket, shared by all connections of one vipguard process.
  init(
    enforcesLeases: Bool = true,
    noticeSockets: ReleaseNoticePeerSockets = ReleaseNoticePeerSockets(),
    nftSocket: NFTablesSocket = NFTablesSocket()
  ) {
    self.enforcesLeases = enforcesLeases
    self.noticeSockets = noticeSockets
    self.nftSocket = nftSocket
  }

  /// The descriptors that the event loop must monitor for readability (POLLIN).
  var descriptors: [Int32] { states.flatMap { [$0.neighbors.descriptor, $0.monitor.descriptor] } }

  /// Returns the events since the last call. Events from the same source are ordered oldest first.
  func events() -> [HostNetworkEvent] {
    for state in states {
      read(state.monitor, of: state)
      readNeighborEvents(of: state)
    }
    let events = pending
    pending = []
    return events
  }

  func now() -> Instant { BootClock.now() }

  func prepare(
    _ entry: GuardHello.InterfaceAddress, for hello: GuardHello
  ) throws(HostNetworkError) -> GuardedAddressStatus {
    do throws(NetworkError) {
      // Remove a leftover address before changing its fence (the nftables rules that block its
      // traffic), so that the address never exists without the fence.
      if try AddressLease.removeLeftovers(of: entry.address) {
        logLine("removed \(entry.address), left over from a previous vipguard process")
      }
      _ = try? LoadBalancerNFTable(for: entry.address).install(nil, by: nftSocket)
      try AddressPreflightCheck.validate(entry)
      let interface = try NetworkInterface.named(entry.interface)
      let monitor = try InterfaceMonitor(for: entry.address, on: interface)
      let (fence, reason) = try installFence(entry.address, on: interface)
      // Close the packet socket in the background. Closing one takes 10 ms or more, which is too
      // long to block the handling of other addresses.
      let neighbors = try NeighborDiscoverySocket(
        for: entry.address, on: interface, closeDescriptor: { process_close_aside($0) })
      states.append(
        AddressState(
          // `.max` is INFINITY_LIFE_TIME in net/addrconf.h.
          entry, lifetime: enforcesLeases ? UInt32(hello.lifetimeSeconds) : .max,
          interface: interface,
          lease: try AddressLease(entry.address, on: interface), fence: fence,
          neighbors: neighbors, monitor: monitor))
      return GuardedAddressStatus(
        tier: reason.map { .lifetimeOnly($0) } ?? .fence, hardware: interface.hardwareAddress)
    } catch {
      throw HostNetworkError(error, at: entry)
    }
  }

  /// Returns the fence, or the reason that it is unsupported.
  private func installFence(
    _ address: IPAddress, on interface: NetworkInterface
  ) throws(NetworkError) -> (AddressFence?, String?) {
    guard enforcesLeases else { return (nil, nil) }
    do throws(NetworkError) {
      let fence = try AddressFence(for: address, on: interface, by: nftSocket)
      try fence.install()
      return (fence, nil)
    } catch {
      guard case .unsupported = error else { throw error }
      return (nil, error.message)
    }
  }

  func tearDown() {
    for state in states where state.isAdded {
      attempt("remove") { () throws(NetworkError) in try state.lease.remove() }
    }
    for state in states {
      if state.balancer != nil { try? forward(nil, at: state.entry) }
      attempt("dismantle") { () throws(NetworkError) in try state.fence?.uninstall() }
    }
    states = []
    pending = []
  }

  func hasCarrier(_ entry: GuardHello.InterfaceAddress) -> Bool { state(at: entry).hasCarrier }

  func addOrRenew(_ entry: GuardHello.InterfaceAddress) throws(HostNetworkError) {
    let state = state(at: entry)
    try mappingErrors(entry) { () throws(NetworkError) in
      try state.lease.renew(seconds: state.lifetime)
    }
    state.isAdded = true
  }

  func remove(_ entry: GuardHello.InterfaceAddress) throws(HostNetworkError) {
    let state = state(at: entry)
    try mappingErrors(entry) { () throws(NetworkError) in try state.lease.remove() }
    state.isAdded = false
    // Discard the `addressRemoved` event caused by our own removal. The kernel sends that event
    // before it acknowledges the request, so the event is already queued.
    read(state.monitor, of: state)
    pending.removeAll { $0 == .addressRemoved(entry.address) }
  }

  func open(_ entry: GuardHello.InterfaceAddress, until: Instant) throws(HostNetworkError) -> Bool {
    let state = state(at: entry)
    // Check for missing nftables rules only when opening a closed fence. A lease renewal needs no
    // such check, because the renewal itself fails if the table is gone.
    let isClaim = state.openUntil == nil
    state.openUntil = nil
    let isOpen = try retryingAfterFlush(entry) { (isRetry) throws(NetworkError) in
      if isClaim || isRetry { _ = try reinstallMissingRules(of: state) }
      return try state.fence?.open(until: until) ?? true
    }
    if isOpen { state.openUntil = until }
    return isOpen
  }

  func restoreRules(of entry: GuardHello.InterfaceAddress) throws(HostNetworkError) {
    let state = state(at: entry)
    _ = try retryingAfterFlush(entry) { (isRetry) throws(NetworkError) in
      guard try reinstallMissingRules(of: state) || isRetry, let until = state.openUntil else {
        return false
      }
      return try state.fence?.open(until: until) ?? true
    }
  }

  /// - Returns: whether the fence was reinstalled. A reinstalled fence starts closed, blocking the
  ///   address's traffic.
  private func reinstallMissingRules(of state: AddressState) throws(NetworkError) -> Bool {
    let address = state.entry.address
    let lacksFence = state.fence?.isIntact == false
    if lacksFence {
      // Build a new fence instead of reinstalling the old one, which may refer to an interface that
      // no longer exists.
      let fence = try AddressFence(for: address, on: state.interface, by: nftSocket)
      try fence.install()
      state.fence = fence
      logLine("reinstalled the nftables fence of \(address), which another program had changed")
    }
    if let (rules, table) = state.balancer, !table.isIntact {
      try install(rules, at: state)
      logLine(
        "reinstalled the load balancer rules of \(address), which another program had changed")
    }
    return lacksFence
  }

  /// Runs `body`, and retries it with `isRetry` set to true when it fails because an nftables table
  /// has been deleted.
  private func retryingAfterFlush(
    _ entry: GuardHello.InterfaceAddress, _ body: (_ isRetry: Bool) throws(NetworkError) -> Bool
  ) throws(HostNetworkError) -> Bool {
    for attempt in 0..<Limits.flushRetries {
      do throws(NetworkError) { return try body(attempt > 0) } catch {
        guard case .refused(_, ENOENT) = error else { throw HostNetworkError(error, at: entry) }
      }
    }
    return try mappingErrors(entry) { () throws(NetworkError) in try body(true) }
  }

  func closeFence(_ entry: GuardHello.InterfaceAddress) throws(HostNetworkError) {
    let state = state(at: entry)
    state.openUntil = nil
    try mappingErrors(entry) { () throws(NetworkError) in try state.fence?.close() }
  }

  func announce(_ entry: GuardHello.InterfaceAddress) {
    attempt("announce") { () throws(NetworkError) in try state(at: entry).neighbors.announce() }
  }

  func probe(_ entry: GuardHello.InterfaceAddress) {
    // Do not probe in negative-control tests. A probe would detect the stale holder of the address,
    // and so prevent the duplicate address that those tests must produce.
    guard enforcesLeases else { return }
    attempt("probe") { () throws(NetworkError) in try state(at: entry).neighbors.probe() }
  }

  func forward(_ forwarding: PortForwardingRule?, at entry: GuardHello.InterfaceAddress)
    throws(HostNetworkError)
  {
    let state = state(at: entry)
    let table = LoadBalancerNFTable(for: entry.address)
    if forwarding != nil, state.fence == nil {
      throw HostNetworkError("a load balancer needs the nftables fence, which this kernel lacks")
    }
    guard forwarding == nil || table.isForwardingEnabled(on: entry.interface) else {
      throw HostNetworkError(
        "IP forwarding is off on \(entry.interface): run kvctl setup --balancer")
    }
    try mappingErrors(entry) { () throws(NetworkError) in try install(forwarding, at: state) }
  }

  private func install(_ forwarding: PortForwardingRule?, at state: AddressState)
    throws(NetworkError)
  {
    let table = try LoadBalancerNFTable(for: state.entry.address).install(forwarding, by: nftSocket)
    state.balancer = if let forwarding, let table { (forwarding, table) } else { nil }
  }

  func resetConnections(of entry: GuardHello.InterfaceAddress) {
    do throws(NetworkError) {
      try TCPConnections.reset(to: entry.address)
    } catch {
      // If the kernel cannot reset connections on request, clients get a reset only when kvnode
      // sends one itself or exits.
      if case .unsupported = error { return }
      logLine("cannot reset the connections of \(entry.address): \(error.message)")
    }
  }

  func tickle(_ flows: [Flow]) {
    attempt("tickle") { () throws(NetworkError) in try TCPConnections.tickle(flows) }
  }

  func storeReleaseNotice(_ bytes: [UInt8]) {
    noticeSockets.sockets = receivedSockets
    releaseNotice = AddressReleaseNotice(bytes, to: noticeSockets)
    receivedSockets = []
  }

  func sendReleaseNotice() { releaseNotice?.broadcast() }

  func discardReleaseNotice() { releaseNotice = nil }

  /// Stores the sockets that kvnode passed along with its latest packet. They are closed if the
  /// request in that packet does not use them.
  func received(_ sockets: [ReceivedSocketDescriptor]) { receivedSockets = sockets }

  private func state(at entry: GuardHello.InterfaceAddress) -> AddressState {
    guard let state = states.first(where: { $0.entry == entry }) else {
      preconditionFailure("LinuxHostNetwork: \(entry) was never prepared")
    }
    return state
  }

  private func read(_ monitor: InterfaceMonitor, of state: AddressState) {
    let interface = state.entry.interface
    attempt("watch") { () throws(NetworkError) in
      for event in try monitor.events() {
        switch event {
        case .carrier(let isUp):
          guard isUp != state.hasCarrier else { continue }
          state.hasCarrier = isUp
          pending.append(
            isUp ? .carrierRestored(interface: interface) : .carrierLost(interface: interface))
        case .interfaceGone:
          state.hasCarrier = false
          pending.append(.interfaceGone(interface))
        case .addressRemoved: pending.append(.addressRemoved(state.entry.address))
        case .addressTaken(let index):
          guard index != state.interface.index else { continue }
          logLine(
            """
            \(state.entry.address) was configured outside Quoin on interface \(index): remove it \
            there
            """
          )
        case .overrun: resynchronize(at: state)
        }
      }
    }
  }

  /// Recovers from lost netlink events. Reads the link state again and reports the address as
  /// removed, so that `GuardPolicy` adds the address again.
  private func resynchronize(at state: AddressState) {
    guard let interface = try? NetworkInterface.named(state.entry.interface),
      interface.index == state.interface.index
    else { return pending.append(.interfaceGone(state.entry.interface)) }
    let isUp = interface.isUp && interface.hasCarrier
    if isUp != state.hasCarrier {
      state.hasCarrier = isUp
      let name = state.entry.interface
      pending.append(isUp ? .carrierRestored(interface: name) : .carrierLost(interface: name))
    }
    if state.isAdded { pending.append(.addressRemoved(state.entry.address)) }
  }

  private func readNeighborEvents(of state: AddressState) {
    attempt("hear") { () throws(NetworkError) in
      for event in try state.neighbors.receive() {
        switch event {
        case .claimed(let hardware):
          pending.append(.claimed(state.entry.address, by: hardware))
        case .probed(let hardware):
          // Another host is probing for the address and may be about to use it (RFC 5227). Log
          // repeated probes from the same host only once, because a monitoring tool may probe a
          // hundred times a second.
          guard state.lastProber != hardware else { break }
          state.lastProber = hardware
          logLine(
            "host \(hardware) is probing for \(state.entry.address) (duplicate address detection)")
        case .requested: break
        }
      }
    }
  }

  private func mappingErrors<Result>(
    _ entry: GuardHello.InterfaceAddress, _ body: () throws(NetworkError) -> Result
  ) throws(HostNetworkError) -> Result {
    do throws(NetworkError) {
      return try body()
    } catch {
      throw HostNetworkError(error, at: entry)
    }
  }

  private func attempt(_ operation: String, _ body: () throws(NetworkError) -> Void) {
    do throws(NetworkError) { try body() } catch {
      logLine("cannot \(operation): \(error.message)")
    }
  }
}

extension HostNetworkError {
  fileprivate init(_ error: NetworkError, at entry: GuardHello.InterfaceAddress) {
    self.init("\(entry.address) on \(entry.interface): \(error.message)")
  }
}
