internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

struct VIPStatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status", abstract: "Show which node holds the VIP.",
    discussion: """
      Each node reports its own state. LEASE is how long the kernel keeps serving the VIP if the \
      holder stops renewing it.

      TIER says how the VIP is fenced when that lease expires. "gate" means that nftables blocks \
      it within milliseconds. "lifetime" means that the kernel removes the expired address within \
      seconds.

      Exits with 4 if no node holds the VIP.

      Examples:
        kvctl vip status
      """)

  @OptionGroup var width: WidthOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let view = try await ClusterVIPStatus.gather(connection, dialer: Dialer())
    try Printer.print(as: output.format, json: view.document, view.lines(isWide: width.isWide))
    guard !view.holders.isEmpty else {
      throw CommandFailure(
        """
        no node holds the VIP, according to the nodes that responded; it needs a configured \
        VIP and a leader that can hold it: check kvctl status, and run kvctl vip doctor \
        --interface NAME on the leader
        """, status: .unavailable)
    }
  }
}

struct VIPAnnounceCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "announce", abstract: "Re-announce the VIP to the network (gratuitous ARP).",
    discussion: """
      Refreshes stale ARP and IPv6 neighbor caches, for example after replacing a switch. The \
      holder also announces automatically: for a few seconds after it acquires the VIP, then every \
      30 seconds.

      Examples:
        kvctl vip announce
      """)

  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let dialer = Dialer()
    let view = try await ClusterVIPStatus.gather(connection, dialer: dialer)
    guard let holder = view.holders.first, let endpoint = holder.endpoint else {
      throw CommandFailure(
        """
        no node holds the VIP, so nothing was announced; run kvctl vip status to see the state \
        of each node
        """, status: .unavailable)
    }
    let client = dialer.client(endpoint, within: connection.timeout.duration)
    defer { client.close() }
    let report = try await client.announceAddress()
    guard report.heldTerm != nil else {
      throw CommandFailure(
        "\(holder.id) has just released the VIP: try again", status: .unavailable)
    }
    try Printer.print(
      output.format == .json
        ? #"{"announced":\#(holder.id.number)}"# : "\(holder.id) is announcing the VIP")
  }
}
