internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import NetworkTypes
internal import RaftTypes

struct DoctorCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "doctor", abstract: "Find out what is wrong with the cluster or this machine.",
    discussion: """
      Prints each problem with its evidence and a remedy, the likely cause first, and changes \
      nothing. Every node tests its disk and its network paths to the other members. As root on a \
      member's host, it also tests that host, even while the node is down. On a machine without a \
      cluster, it tests what kvctl setup needs.

      Exits with 1 if it finds a problem. Notes do not count.

      Examples:
        kvctl doctor
        kvctl doctor --address 10.0.0.100
        kvctl doctor --bundle report.txt
      """)

  @Option(
    help: ArgumentHelp(
      "Also save the configuration, logs and state that a bug report needs, without secrets.",
      valueName: "file"))
  var bundle: String?
  @Flag(name: .shortAndLong, help: "Also list the checks that passed.") var verbose = false
  @Option(help: ArgumentHelp("VIP to check on this machine. Default: its node's.", valueName: "ip"))
  var address: String?
  @Option(help: "Network interface for the VIP. Default: the one in its subnet.")
  var interface: String?
  @OptionGroup var directory: DataDirectoryOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  private var timeout: Duration { min(connection.timeout.duration, .seconds(2)) }

  func validate() throws {
    if let address, IPAddress(address) == nil {
      throw ValidationError("'\(address)' is not an IP address.")
    }
    if bundle == "-" { throw ValidationError("--bundle needs a file name.") }
  }

  func run() async throws {
    let destination = try bundle.map { try OutputDestination($0) }
    var cluster = try await findCluster()
    var observations = await cluster.view?.runHostChecks(dialer: cluster.dialer) ?? []
    // On a busy host, a node can miss the deadline of one status request.
    if cluster.view?.status.nodes.contains(where: { !$0.reachable }) == true {
      await refresh(&cluster)
    }
    let machine = MachineChecks(
      kvnode: try? ProgramLocator.find("kvnode"), vip: address.flatMap { IPAddress($0) },
      interface: interface, dialer: cluster.dialer)
    for node in cluster.nodes { observations += await machine.run(for: node) }
    if cluster.isAbsent {
      observations = await machine.beforeSetup(data: hasDirectory ? directory.data : nil)
    } else if cluster.nodes.isEmpty {
      observations += machine.forVIP()
    }
    let failure = cluster.failure.map {
      CommandFailure(ExitHandler.text(of: $0), status: $0.status, cause: $0.cause)
    }
    let diagnosis = Diagnosis(cluster.view?.status, statusError: failure, observations)
    try Printer.print(as: output.format, json: diagnosis.json, diagnosis.lines(isVerbose: verbose))
    if let destination { try await save(diagnosis, cluster, to: destination) }
    let count = diagnosis.findings.count
    guard count == 0 else { throw CommandFailure("found \(count) problem\(count > 1 ? "s" : "")") }
  }

  private var hasDirectory: Bool { !directory.option.isEmpty }

  /// The cluster to examine, and its nodes on this machine.
  private struct Subject {
    var endpoints: [Endpoint]
    var dialer: Dialer
    var nodes: [MachineNode]
    var view: MergedClusterStatus?
    var failure: CommandFailure?

    var isAbsent: Bool { view == nil && failure == nil }
  }

  private func findCluster() async throws -> Subject {
    let local = try MachineNode.all(in: directory.data)
    let nodes = hasDirectory && !local.isEmpty ? local : MachineNode.installed.map { [$0] } ?? local
    let resolver = try connection.resolver
    let isNamed = resolver.isNamed
    let own = nodes.compactMap(\.endpoint).map { "http://\($0)" }.joined(separator: ",")
    let dialer = Dialer()
    let endpoints: [Endpoint]
    if !isNamed, !local.isEmpty, !own.isEmpty {
      endpoints = try ClusterResolver(own, connection.access).authenticated(dialer: dialer)
    } else {
      do { endpoints = try connection.resolvedWithoutVIPCheck(dialer: dialer) } catch {
        // Continue without endpoints: the host checks diagnose a busy port or a bad configuration.
        guard error.status == .unavailable else { throw error }
        return Subject(
          endpoints: [], dialer: dialer, nodes: nodes, failure: nodes.isEmpty ? nil : error)
      }
    }
    var cluster = Subject(endpoints: endpoints, dialer: dialer, nodes: nodes)
    await refresh(&cluster)
    if isNamed, cluster.view == nil {
      cluster.nodes.removeAll { !endpoints.contains(where: $0.mayListen) }
    }
    // This machine's node is down, or cannot verify a saved token without a quorum.
    if cluster.failure?.status == .unavailable, !connection.access.hasExplicitIdentity,
      let access = cluster.nodes.lazy.compactMap({ $0.memberAccess() }).first
    {
      var member = Subject(endpoints: access.endpoints, dialer: access.dialer, nodes: cluster.nodes)
      await refresh(&member)
      if member.view != nil || member.failure?.isSilence == true { cluster = member }
    }
    if let status = cluster.view?.status {
      cluster.nodes.removeAll { $0.cluster.map { $0.number != status.cluster.number } ?? false }
      guard !hasDirectory || !local.isEmpty || !cluster.nodes.isEmpty else {
        throw CommandFailure("\(directory.data) has no node directories n1, n2, …", status: .usage)
      }
    }
    if nodes.isEmpty, !isNamed, cluster.failure?.isSilence == true { cluster.failure = nil }
    return cluster
  }

  /// Fetches the cluster's status. On failure, keeps the previous status if there is one.
  private func refresh(_ cluster: inout Subject) async {
    do throws(CommandFailure) {
      var view = try await MergedClusterStatus.gather(
        cluster.endpoints, timeout: timeout, dialer: cluster.dialer)
      try? await view.completeAddresses(
        isRequired: true, by: connection, timeout: timeout, dialer: cluster.dialer)
      cluster.view = view
    } catch {
      if cluster.view == nil { cluster.failure = error }
    }
  }

  private func save(_ diagnosis: Diagnosis, _ cluster: Subject, to destination: OutputDestination)
    async throws
  {
    var report = DiagnosticReport([Kvctl.configuration.version])
    report.add("doctor", diagnosis.lines(isVerbose: true, isStyled: false))
    if let view = cluster.view { await report.add(view, timeout: timeout, dialer: cluster.dialer) }
    await report.add(cluster.nodes)
    try report.save(to: destination)
    let scope = "; for a node's settings and log, run this on its host or with --data"
    Terminal.printError(
      "wrote \(destination.name); read it before you share it"
        + (cluster.nodes.isEmpty ? scope : ""))
  }
}
