internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct AddressUnpinCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "unpin", abstract: "Let a pinned address fail over again.",
    discussion: """
      Waits up to --timeout for the holder's confirmation. The service is not interrupted.

      --host-is-off also stands in for a host that must confirm that it no longer takes an address \
      without a quorum.

      Examples:
        kvctl address unpin db
        kvctl address unpin db --host-is-off 2
      """)

  @Argument(help: AddressCommand.nameHelp) var address: String
  @Option(
    help: ArgumentHelp(
      "Confirm that this node's host is switched off. Otherwise two hosts may serve the address.",
      valueName: "id"))
  var hostIsOff: NodeIDArgument?
  @Flag(help: "Release the address and stop its unit on this node, which has no quorum.")
  var force = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    if force, hostIsOff != nil {
      throw ValidationError("Specify --force or --host-is-off, not both.")
    }
  }

  func run() async throws {
    do {
      if force { try await runWithoutQuorum() } else { try await runWithQuorum() }
    } catch let error as ClientError {
      throw error.withPinAdvice(command: "unpin", isForced: force)
    }
    try output.print { $0.member("unpinned", address) }
  }

  /// Rejects `--host-is-off` if that node is not the holder, or reports that it serves the address.
  func checkHostIsOff(for found: ServiceAddressList.Address) throws(CommandFailure) {
    if let off = hostIsOff?.number, !found.hosts.isEmpty, !found.hosts.contains(NodeID(off)) {
      throw CommandFailure("\(found.address) does not wait for node \(off); see kvctl address ls")
    }
    guard let hostIsOff, found.pin != nil, let holder = found.holder?.number else { return }
    guard holder == hostIsOff.number else {
      throw CommandFailure("\(found.address) is pinned to node \(holder), not \(hostIsOff.number)")
    }
    guard found.condition?.state != .serving else {
      throw CommandFailure(
        "node \(holder) reports that it serves \(found.address), so its host is not off: "
          + "repeat without --host-is-off")
    }
  }

  private func runWithoutQuorum() async throws {
    try await connection.clientForOneHost().0.forceUnpinServiceAddress(address)
  }

  private func dropFromRoster(_ node: NodeID, _ address: String, _ client: KeyValueClient)
    async throws
  {
    let nodes = try await client.serviceAddresses().nodes
    guard !nodes.contains(where: { $0.id == node && $0.isReporting }) else {
      throw CommandFailure("node \(node.number) is reporting to the leader, so its host is not off")
    }
    try await client.unpinServiceAddress(address, hostIsOff: node, ifUnknown: .sendAgain)
    let now = try await client.serviceAddresses().addresses.first { $0.address == address }
    guard now?.hosts.contains(node) != true else {
      throw CommandFailure(
        "node \(node.number) is still meant to hold \(address): first drain or remove the node, "
          + "leave it out of --nodes, or set --quorum required")
    }
  }

  private func runWithQuorum() async throws {
    let client = try connection.client(dialer: Dialer())
    let found = try await AddressArgument.existing(address, in: client)
    try checkHostIsOff(for: found)
    if let off = hostIsOff, found.hosts.contains(NodeID(off.number)) {
      return try await dropFromRoster(NodeID(off.number), found.address, client)
    }
    try await client.unpinServiceAddress(
      found.address, hostIsOff: hostIsOff.map { NodeID($0.number) }, ifUnknown: .sendAgain)
    let hasEnded = try await ServiceAddressPoller(client, connection.timeout).until { list in
      list.addresses.first { $0.address == found.address }?.pin == nil
    }
    guard hasEnded else {
      let node = found.holder?.number ?? 0
      throw CommandFailure(
        "\(found.address) stays pinned until node \(node) confirms the end of the pin (see kvctl "
          + "address ls): start that node, or switch off the host that has the pin and repeat with "
          + "--host-is-off \(node)")
    }
  }
}
