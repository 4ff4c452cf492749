internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct AddressPinCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "pin", abstract: "Keep an address on its holder, even without a quorum.",
    discussion: """
      The address and its unit stay up even while Quoin is stopped, and do not fail over. Waits up \
      to --timeout until the host has the pin.

      With --force, all other hosts must be off, and stay off until they can reach this node. \
      Otherwise two hosts may serve the address. Run it as root on that host, without --user, \
      because the node may be unable to verify a password. It waits up to a minute.

      --all --force pins every address that this node may hold, except those with the policy \
      follow. It refuses if another node that may hold one of them responds.

      Examples:
        kvctl address pin db
        kvctl address pin db --force
        kvctl address pin --all --force --yes
      """)

  @Argument(help: AddressCommand.nameHelp) var address: String?
  @Flag(help: "With --force: pin all addresses that this node may hold.") var all = false
  @Flag(help: "Take the address on this node, which has no quorum.") var force = false
  @Flag(help: "Confirm that the other hosts are off.") var yes = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard all != (address != nil) else { throw ValidationError("Specify an address or --all.") }
    if all, !force { throw ValidationError("--all needs --force.") }
  }

  func run() async throws {
    do {
      if let address, !force {
        try await runWithQuorum(address)
      } else {
        try await runWithoutQuorum()
      }
    } catch let error as ClientError {
      throw error.withPinAdvice(command: "pin", isForced: force)
    }
  }

  private func runWithQuorum(_ address: String) async throws {
    let client = try connection.client(dialer: Dialer())
    let address = try await AddressArgument.existing(address, in: client).address
    try await client.pinServiceAddress(address, ifUnknown: .sendAgain)
    var found: ServiceAddressList.Address?
    let isPinned = try await ServiceAddressPoller(client, connection.timeout).until { list in
      found = list.addresses.first { $0.address == address }
      return found?.pin == .pinned
    }
    guard isPinned, let holder = found?.holder else {
      throw CommandFailure(
        "the holder of \(address) has not confirmed the pin, so the address may not survive a "
          + "loss of quorum, and does not fail over either: see kvctl address ls, or run kvctl "
          + "address unpin \(address)")
    }
    try output.print(["\(address) is pinned to node \(holder.number) and does not fail over"]) {
      $0.member("pinned", [address])
    }
  }

  private func runWithoutQuorum() async throws {
    let (client, endpoint) = try await connection.clientForOneHost()
    var addresses = address.map { [$0] } ?? []
    if all {
      addresses = try await ForcedPinSelection.addresses(by: client) { Terminal.printError($0) }
    }
    let promise =
      "all hosts except \(endpoint) must be off, and stay off until they can reach it; otherwise "
      + "two hosts may serve \(addresses.joined(separator: ", ")) and run "
      + (addresses.count > 1 ? "their units" : "its unit")
    if !yes {
      guard Terminal.isInteractive else {
        throw CommandFailure("\(promise). Confirm this with --yes", status: .usage)
      }
      try Terminal.requireConfirmation("For a forced pin, \(promise).", toType: "off")
    }
    let errors = await Self.pin(addresses, by: client)
    if !all, let error = errors.values.first { throw error }
    for address in addresses {
      if let error = errors[address] {
        Terminal.printError("\(address): \(error.message)")
      } else {
        try output.note([
          "\(address) is pinned on \(endpoint) until kvctl address unpin or a reboot"
        ])
      }
    }
    try output.print { $0.member("pinned", addresses.filter { errors[$0] == nil }) }
    guard errors.isEmpty else {
      throw CommandFailure("\(errors.count) of \(addresses.count) addresses were not pinned")
    }
  }

  /// Pins the addresses concurrently, because each needs a conflict probe of several seconds.
  /// Returns the errors by address; one failure does not stop the other pins.
  private static func pin(_ addresses: [String], by client: KeyValueClient) async -> [String:
    ClientError]
  {
    await withTaskGroup(of: (String, ClientError?).self) { group in
      var errors: [String: ClientError] = [:]
      for (index, address) in addresses.enumerated() {
        if index >= Limits.concurrentPins, let done = await group.next() { errors[done.0] = done.1 }
        group.addTask {
          do throws(ClientError) { try await client.forcePinServiceAddress(address) } catch {
            return (address, error)
          }
          return (address, nil)
        }
      }
      for await (address, error) in group { errors[address] = error }
      return errors
    }
  }
}

extension ConnectionOptions {
  /// A client for exactly one node, because a retry on another could pin the address twice.
  /// A node on this machine is reached at its own address, since nobody holds the VIP.
  func clientForOneHost(
    subject: String = "--force", waiting wait: Duration = Limits.forcedPinTimeout
  )
    async throws(CommandFailure) -> (KeyValueClient, Endpoint)
  {
    let dialer = Dialer()
    let found = try resolver.authenticated(dialer: dialer)
    let local = LocalNodeLocator().nodes(at: found)
    let deadline = max(timeout.duration, wait)
    if let node = local.first, local.count == 1 {
      return ((access.rootDialer(for: node) ?? dialer).client(node, within: deadline), node)
    }
    let advice = "run it on that node's host, or specify only its own address with --endpoints"
    guard let endpoint = found.first, found.count == 1 else {
      throw CommandFailure("\(subject) acts on one node: \(advice)", status: .usage)
    }
    // A saved endpoint is usually the VIP, which is down without a quorum. Probe it to fail fast.
    if endpoints == nil {
      let result = await dialer.client(endpoint, within: timeout.duration).probe(endpoint)
      guard !result.isAbsent else {
        throw CommandFailure(
          "\(endpoint) \(result); \(subject) acts on one node: \(advice)", status: .unavailable)
      }
    }
    return (dialer.client(endpoint, within: deadline), endpoint)
  }
}
