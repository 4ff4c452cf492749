package import Determinism
import Glibc
package import NetworkTypes

/// A set of nftables rules that enforces an address lease in the kernel, with millisecond
/// precision.
///
/// The fence is open while the lease is valid, and closed otherwise. On Ethernet interfaces, a
/// closed fence drops incoming IP packets, ARP requests and neighbor solicitations for the address.
/// If `guardsEgress` is true, it also drops outgoing IP packets, ARP frames and neighbor
/// advertisements from the address. Other traffic, such as that of a local client, is not blocked.
/// Not thread-safe.
package final class AddressFence {
  package let address: IPAddress
  package let interface: NetworkInterface
  /// The interfaces that the rules apply to: all Ethernet interfaces that existed at
  /// initialization. One interface is not enough, because Linux answers ARP for any local address
  /// on every interface. Bridge and bond ports are excluded, since they carry other hosts' traffic.
  package let guardedInterfaces: [String]
  /// Whether the fence also blocks outgoing traffic from the address. False on kernels before 5.16,
  /// which have no egress hook.
  package private(set) var guardsEgress: Bool

  private let rules: FenceRules
  private let socket: NetlinkSocket
  private var table: InstalledNFTable?
  private var latency = NetlinkLatencyTracker()
  /// The length of a jiffy, which is the granularity of nftables timeouts. Read from the resolution
  /// of CLOCK_MONOTONIC_COARSE.
  private let tick: TimeSpan
  private let clocks: () -> FenceDeadlines.ClockReading

  /// Creates the object without adding any nftables rules. Call `install` to add them.
  package convenience init(
    for address: IPAddress, on interface: NetworkInterface,
    by shared: NFTablesSocket = NFTablesSocket()
  ) throws(NetworkError) {
    let others = try LinkState.all(by: NetlinkSocket(.route))
      .filter { $0.canAnswerARP && $0.index != interface.index }
      .compactMap { NetworkInterface.name(of: $0.index) }
    try self.init(
      for: address, on: interface, andOn: Array(others.prefix(Limits.maxInterfaces - 1)),
      by: shared, clocks: FenceDeadlines.ClockReading.now)
  }

  /// Creates a fence that applies only to the given interfaces. Tests inject `clocks` to simulate a
  /// process pause between two clock readings.
  init(
    for address: IPAddress, on interface: NetworkInterface, andOn others: [String] = [],
    by shared: NFTablesSocket = NFTablesSocket(),
    clocks: @escaping () -> FenceDeadlines.ClockReading
  ) throws(NetworkError) {
    self.clocks = clocks
    self.address = address
    self.interface = interface
    guardsEgress = false
    guardedInterfaces = [interface.name] + others
    rules = FenceRules(address: address, interfaces: guardedInterfaces)
    socket = try shared.opened()
    var resolution = timespec()
    guard clock_getres(CLOCK_MONOTONIC_COARSE, &resolution) == 0 else {
      throw .system("read the kernel's timer resolution", errno)
    }
    tick = .nanoseconds(UInt64(resolution.tv_nsec))
  }

  /// Installs the nftables rules in the closed (blocking) state, atomically replacing any left by
  /// an earlier process. Call this before adding the address.
  package func install() throws(NetworkError) {
    let operation = "install the nftables fence"
    do {
      table = try InstalledNFTable(
        installing: rules.install(withEgress: true), by: socket, operation)
      guardsEgress = true
    } catch .unsupported {
      // Kernels before 5.16 have no egress hook (EOPNOTSUPP). Other errors may be transient and
      // must not disable egress fencing permanently.
      table = try InstalledNFTable(
        installing: rules.install(withEgress: false), by: socket, operation)
      guardsEgress = false
    }
    // Close the already closed fence several times to measure the latency of netlink calls, so that
    // `margin` is known before the first `open`.
    for _ in 0..<Limits.calibrationCalls { try close() }
  }

  /// False once another program has removed the fence, or any of its rules.
  package var isIntact: Bool { table?.isIntact ?? false }

  /// The safety margin by which the fence is set to close before the requested deadline. It covers
  /// the netlink call's latency plus two jiffies: an nftables timeout starts only when the message
  /// reaches the kernel, may start one jiffy late, and may last one jiffy too long.
  package var margin: TimeSpan { tick * 2 + latency.allowance }

  /// Lets the address's traffic pass until `deadline` minus `margin`. Returns false and leaves the
  /// traffic blocked if the deadline is too near or the netlink call took too long.
  package func open(until deadline: Instant) throws(NetworkError) -> Bool {
    for _ in 0..<Limits.openAttempts {
      guard let deadlines = FenceDeadlines(until: deadline, at: clocks(), margin: margin) else {
        break
      }
      try send(deadlines)
      // Compute the latest time at which the fence can close, assuming that the kernel started the
      // timeout just as the netlink call returned. Retry if that is after the deadline.
      let end = clocks().boot + .milliseconds(deadlines.timeout) + tick * 2
      if end <= deadline { return true }
    }
    try close()
    return false
  }

  /// Sends the deadlines computed by `open(until:)` to the kernel. They may be stale, because the
  /// process can be paused for any length of time before this call.
  func send(_ deadlines: FenceDeadlines) throws(NetworkError) {
    try send(rules.open(deadlines), "open the nftables fence")
  }

  /// Closes the fence. Idempotent.
  package func close() throws(NetworkError) {
    try send(rules.close(), "close the nftables fence")
  }

  /// Removes the fence if it exists. The address must already be removed.
  package func uninstall() throws(NetworkError) {
    _ = try Self.uninstall(rules, by: socket)
  }

  /// Removes a fence left by an earlier process, and returns whether there was one.
  @discardableResult
  package static func removeLeftovers(of address: IPAddress) throws(NetworkError) -> Bool {
    try uninstall(FenceRules(address: address, interfaces: []), by: NetlinkSocket(.netfilter))
  }

  private static func uninstall(
    _ rules: FenceRules, by socket: NetlinkSocket
  ) throws(NetworkError) -> Bool {
    do {
      try socket.request(rules.uninstall().messages, "remove the nftables fence")
      return true
    } catch .refused(_, ENOENT) {
      return false
    }
  }

  private func send(_ batch: NFTablesBatch, _ operation: String) throws(NetworkError) {
    let start = BootClock.now()
    try socket.request(batch.messages, operation)
    latency.record(BootClock.now().since(start))
  }
}
