internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import Determinism
internal import LinuxNetwork
internal import NetworkTypes
internal import ProcessSupport

struct VIPObserveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "observe", abstract: "Monitor the network for VIP failovers, gaps and conflicts.",
    discussion: """
      Probes for the VIP every 10 ms with ARP or IPv6 neighbor discovery, and reports every host \
      that claims it. Requires CAP_NET_RAW.

      Run it on a host that is not a member of the cluster: the node that holds the VIP cannot \
      see its own replies.

      -o json prints one object per line, with times in nanoseconds of CLOCK_BOOTTIME.

      Exits with 1 if two hosts held the VIP at the same time.

      Examples:
        kvctl vip observe --interface eth0 --seconds 60
      """)

  @Option(help: "Network interface on the VIP's segment.") var interface: String
  @Option(help: ArgumentHelp("IP address to monitor. Default: the cluster's VIP.", valueName: "ip"))
  var address: String?
  @Option(help: "Duration in seconds. Default: until Ctrl-C.") var seconds: UInt64?
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard (1...1_000_000).contains(seconds ?? 1) else {
      throw ValidationError("--seconds must be between 1 and 1000000.")
    }
  }

  func run() async throws {
    let address = try await Self.resolve(address, by: connection, dialer: Dialer())
    InterruptSignal.watch()
    var observer = try IPAddressHolderProber(address, on: interface)
    var printer = Printer()
    let start = BootClock.now()
    let end = seconds.map { start + .seconds($0) } ?? .distantFuture
    try observer.run(until: end, TerminalProgressMonitor()) { observation in
      switch output.format {
      case .json: try printer.line(observation.json)
      case .simple, .table: try printer.line(observation.line(since: start))
      }
      try printer.flush()
    }
    switch output.format {
    case .json: try printer.line(observer.record.json)
    case .simple, .table: for line in observer.record.lines { try printer.line(line) }
    }
    try printer.flush()
    guard observer.record.overlaps == 0 else {
      throw CommandFailure(
        """
        two hosts held the VIP at the same time (\(observer.record.overlaps) times); compare \
        the MAC addresses above with those in kvctl vip status --wide
        """)
    }
  }

  /// Returns the address in `text`, or the cluster's VIP if `text` is nil.
  static func resolve(
    _ text: String?, by connection: ConnectionOptions, dialer: Dialer
  ) async throws -> IPAddress {
    if let text {
      guard let address = IPAddress(text) else {
        throw CommandFailure(
          "'\(text)' is not an IP address; specify one without a port, such as 10.0.0.100",
          status: .usage)
      }
      return address
    }
    let view = try await MergedClusterStatus.gather(
      connection.resolved(dialer: dialer),
      timeout: min(connection.timeout.duration, .milliseconds(1500)), dialer: dialer)
    let host = view.status.vip.flatMap { IPAddress.host(of: $0.address) }
    guard let host else {
      throw CommandFailure("the cluster has no VIP; specify --address", status: .usage)
    }
    return host
  }
}

extension IPAddress {
  /// Extracts the IP address from `10.77.0.100:7379`, `10.77.0.100/32`, `[fd77::100]:7379` or a
  /// bare address.
  static func host(of text: String) -> IPAddress? {
    if let whole = IPAddress(text) { return whole }
    let bare = text.prefix { $0 != "/" }
    if bare.first == "[" { return IPAddress(String(bare.dropFirst().prefix { $0 != "]" })) }
    return IPAddress(String(bare.prefix { $0 != ":" })) ?? IPAddress(String(bare))
  }
}
