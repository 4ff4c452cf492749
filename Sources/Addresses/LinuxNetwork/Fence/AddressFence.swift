package import Determinism
import Glibc
package import NetworkTypes

/// Enforces an address lease in the kernel, with millisecond precision. While the fence is closed,
/// no packet, ARP request or neighbor solicitation for the address enters through an Ethernet
/// interface, and none from it leaves. Other traffic, such as that of a local client, is not
/// blocked. Not thread-safe.
package final class AddressFence {
  package let address: IPAddress
  package let interface: NetworkInterface
  /// All Ethernet interfaces that existed at initialization, because Linux answers ARP for any
  /// local address on every interface. Bridge and bond ports are excluded, since they carry other
  /// hosts' traffic.
  package let guardedInterfaces: [String]
  /// False before kernel 5.16, where outgoing traffic from the address is not blocked.
  package private(set) var guardsEgress: Bool

  private let rules: FenceRules
  private let socket: NetlinkSocket
  private var table: InstalledNFTable?
  private var latency = NetlinkLatencyTracker()
  /// The length of a jiffy, which is the granularity of nftables timeouts. Read from the resolution
  /// of CLOCK_MONOTONIC_COARSE.
  private let tick: TimeSpan
  private let clocks: () -> FenceDeadlines.ClockReading

  /// Does not install the fence; `install` does.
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

  /// Fences only the given interfaces. Tests inject `clocks` to simulate a pause between readings.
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

  /// Installs the fence closed, atomically replacing one left by an earlier process. Call it before
  /// adding the address.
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
    // Measure the call latency before the fence is first opened.
    for _ in 0..<Limits.calibrationCalls { try close() }
  }

  /// False once another program has removed the fence, or any of its rules.
  package var isIntact: Bool { table?.isIntact ?? false }

  /// How much earlier than requested the fence closes. A timeout starts only when the message
  /// reaches the kernel, may start one jiffy late, and may run one jiffy long.
  package var margin: TimeSpan { tick * 2 + latency.allowance }

  /// Opens the fence until `margin` before `deadline`. Returns false, leaving it closed, if the
  /// deadline is too near or the call took too long.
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
