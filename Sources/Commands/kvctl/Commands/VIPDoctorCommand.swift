internal import ArgumentParser
internal import ClusterAdmin
internal import LinuxNetwork

struct VIPDoctorCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "doctor", abstract: "Check whether this host can hold the VIP.",
    discussion: """
      Run this as root. It tests the nftables fence on the loopback interface with an address \
      reserved for documentation, and changes nothing else.

      The reported tier says how the VIP is fenced if both kvnode and vipguard die. "gate" means \
      that nftables blocks it within milliseconds. "lifetime" means that the kernel removes the \
      expired address within seconds.

      Exits with 1 if this host cannot hold the VIP.

      Examples:
        kvctl vip doctor --interface eth0
        kvctl vip doctor --interface eth0 --address 10.0.0.100
      """)

  @Option(help: "Network interface for the VIP.") var interface: String
  @Option(help: ArgumentHelp("IP address to check. Default: the cluster's VIP.", valueName: "ip"))
  var address: String?
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let address = try await VIPObserveCommand.resolve(address, by: connection, dialer: Dialer())
    let report = HostVIPDiagnostics(for: address, on: interface)
    try Printer.print(as: output.format, json: report.json, report.lines)
    guard report.tier != .none else {
      throw CommandFailure(
        """
        this host cannot hold the VIP \(address) on interface \(interface); see the report \
        above for the cause
        """)
    }
  }
}
