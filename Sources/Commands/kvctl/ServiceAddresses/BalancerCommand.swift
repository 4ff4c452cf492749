internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import NetworkTypes

struct BalancerCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "balancer",
    abstract: "Balance TCP or UDP connections over backends, in the kernel.",
    discussion: """
      A balancer forwards one port of a virtual IP (service address) to its backends. The \
      balancers of an address move together, and established connections survive a failure of \
      the node that holds it. See docs/guides/LOAD-BALANCING.md.
      """,
    subcommands: [
      BalancerListCommand.self, Add.self, Set.self, Remove.self, BalancerDrainCommand.self,
      BalancerUndrainCommand.self,
    ],
    defaultSubcommand: BalancerListCommand.self)

  static var nameHelp: ArgumentHelp { "Balancer name, service name, or IP[:PORT[/PROTOCOL]]." }

  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Create a balancer, or replace its whole definition.",
      discussion: """
        A new name on a new port adds a balancer to the address. The same name replaces that \
        balancer, including its port. Replacing another service needs --yes. --source and --nodes \
        apply to all balancers of the address.

        Examples:
          kvctl balancer add web 10.0.0.101:80 --backends 10.0.0.11:80,10.0.0.12:80=2
          kvctl balancer add web-tls 10.0.0.101:443 --backends 10.0.0.11:443
          kvctl balancer add dns 10.0.0.102:53 --udp --backend-prefix backends/dns/
        """)

    @Argument(help: "Balancer name. A new address gets it as its service name.") var name: String
    @Argument(help: ArgumentHelp("Address and port for clients.", valueName: "ip:port"))
    var endpoint: String
    @Flag(help: "Forward UDP instead of TCP.") var udp = false
    @OptionGroup var options: DefinitionOptions<BalancerFields>
    @OptionGroup var addressOptions: DefinitionOptions<BalancerAddressFields>
    @OptionGroup var addition: AdditionOptions

    func run() async throws {
      let dialer = Dialer()
      var resolved = self
      if let listen = HostPort(endpoint[...]), IPAddress(listen.host) == nil {
        let list = try await addition.connection.client(dialer: dialer).serviceAddresses()
        do throws(ClientError) {
          let host = try list.address(listen.host).address
          resolved.endpoint = (host.contains(":") ? "[\(host)]" : host) + ":\(listen.port)"
        } catch {
          guard error.code == .notFound else { throw error }
        }
      }
      try await addition.add(resolved.plan(nil).definition.address, dialer: dialer, resolved.plan)
    }

    func plan(_ old: ServiceAddressDefinition?) throws -> AdditionPlan {
      guard let listen = HostPort(endpoint[...]) else {
        throw CommandFailure(
          "'\(endpoint)' needs an address and a port, as in 10.0.0.101:80", status: .usage)
      }
      var fresh = ServiceAddressDefinition(try AddressArgument.new(listen.host), name: name)
      try addressOptions.apply(to: &fresh)
      var balancer = ServiceAddressDefinition.Balancer(
        port: listen.port, transport: udp ? .udp : .tcp)
      try options.apply(to: &balancer)
      return try AdditionPlan(adding: balancer, as: fresh, to: old)
    }
  }

  struct Set: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Change individual options of a balancer.",
      discussion: """
        A name that several addresses share changes the balancer on each. --backends sets all \
        weights, which ends the drain of a backend unless you list it as IP:PORT=0. To change \
        the port or the protocol, repeat kvctl balancer add with the same name.

        Examples:
          kvctl balancer set web --backends 10.0.0.11:8080,10.0.0.13:8080
          kvctl balancer set web --backend-check /health --clear fallback
        """)

    @Argument(help: nameHelp) var name: String
    @OptionGroup var options: DefinitionOptions<BalancerFields>
    @OptionGroup var addressOptions: DefinitionOptions<BalancerAddressFields>
    @OptionGroup var clear: ClearOption
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      let found = try await client.serviceAddresses().balancers(matching: name)
      // Validate all first, so that a mistake changes none of the addresses.
      for selection in found {
        try BalancerSelection.requireOne(in: [selection], for: name)
        var trial = selection.definition
        try edit(selection, in: &trial)
        _ = try trial.canonical()
      }
      var stored: [ServiceAddressDefinition] = []
      for selection in found {
        stored.append(
          try await client.updateServiceAddress(selection.definition.address) {
            try edit(selection, in: &$0)
          })
      }
      try await output.report(stored, storedIn: client)
    }

    func edit(_ selection: BalancerSelection, in definition: inout ServiceAddressDefinition) throws
    {
      for key in clear.names where BalancerAddressFields.includes(key) { try definition.clear(key) }
      try addressOptions.apply(to: &definition)
      try selection.edit(in: &definition) { balancer in
        for key in clear.names where !BalancerAddressFields.includes(key) {
          try balancer.clear(key)
        }
        try options.apply(to: &balancer)
      }
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Delete a balancer.",
      discussion: """
        The address is deleted with its last balancer, unless it has a unit, hook, check or group.

        Examples:
          kvctl balancer rm web-tls
        """,
      aliases: ["remove"])

    @Argument(help: "Balancer name, or IP[:PORT[/PROTOCOL]].") var name: String
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      for _ in 0..<Limits.removalAttempts where try await remove(with: client) {
        return try output.print { $0.member("name", name) }
      }
      throw CommandFailure("the address of \(name) keeps changing: try again")
    }

    /// Returns false if a concurrent change has prevented the removal.
    private func remove(with client: KeyValueClient) async throws -> Bool {
      let list = try await client.serviceAddresses()
      let found = try list.balancers(matching: name)
      // An address keeps the name of its first balancer, so a repeated rm would delete another.
      if found[0].definition.name == name, found[0].balancers[0].name ?? name != name {
        throw BalancerSelection.notFound(name)
      }
      try BalancerSelection.requireOne(in: found, for: name)
      let (address, listener) = (found[0].definition.address, found[0].balancers[0].listener)
      var isUnused = false
      let rest = try await client.updateServiceAddress(address) { current in
        let others = current.balancers.filter { $0.listener != listener }
        isUnused =
          others.isEmpty && ["unit", "hook", "check", "group"].allSatisfy { current[$0] == nil }
        // If the address will be deleted, leave its last balancer in place until then. Otherwise
        // clients would briefly connect to the holder's own port instead of a backend.
        if !isUnused { current.balancers = others }
      }
      if isUnused {
        guard rest == found[0].definition,
          try await client.removeServiceAddress(unchanged: list.address(address))
        else { return false }
        try output.note(["removed \(address) with its last balancer"])
      } else if rest.balancers.isEmpty {
        try output.note(["\(address) stays for its other settings; kvctl address rm deletes it"])
      } else if let source = rest.source {
        try output.note([
          "the source \(source) stays; kvctl address set \(address) --clear source removes it"
        ])
      }
      return true
    }
  }
}
