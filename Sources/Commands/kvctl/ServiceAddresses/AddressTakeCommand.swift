internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

struct AddressTakeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "take", abstract: "Move an address that needs no quorum to this host.",
    discussion: """
      For addresses with --quorum optional. It needs no leader: run it as root on the host that is \
      to hold the address, whose checks must pass.

      Examples:
        kvctl address take web
      """)

  @OptionGroup var options: HostAddressOptions

  func run() async throws {
    try await options.run("taken") { try await $0.takeServiceAddress(options.address) }
  }
}

struct AddressReleaseCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "release", abstract: "Make this host give up an address that needs no quorum.",
    discussion: """
      For addresses with --quorum optional. It needs no leader: run it as root on the holder. A \
      standby takes over. If there is none, the address is down until one appears, until kvctl \
      address take, or until kvnode restarts.

      Examples:
        kvctl address release web
      """)

  @OptionGroup var options: HostAddressOptions

  func run() async throws {
    try await options.run("released") { try await $0.releaseServiceAddress(options.address) }
    Terminal.printError(
      "it is down unless a standby takes it; to undo this, run kvctl address take")
  }
}

struct HostAddressOptions: ParsableArguments {
  @Argument(help: AddressCommand.nameHelp) var address: String
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run(_ result: StaticString, _ request: (KeyValueClient) async throws -> Void) async throws {
    let (client, endpoint) = try await connection.clientForOneHost(
      subject: "this command", waiting: connection.timeout.duration)
    do { try await request(client) } catch let error as ClientError {
      throw error.withPinAdvice(command: "take", isForced: true)
    }
    try output.print(["\(address) is \(result) on \(endpoint)"]) { $0.member(result, address) }
  }
}
