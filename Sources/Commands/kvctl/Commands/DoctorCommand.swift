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
    var dialer = Dialer()
    var nodes = try [MachineNode.installed].compactMap { $0 } + MachineNode.all(in: directory.data)
    let isNamed =
      try (connection.endpoints ?? Environment.current["QUOIN_ENDPOINTS"]) != nil
      || connection.access.savedContext(explicitEndpoints: nil) != nil
    var endpoints = try connection.resolvedWithoutVIPCheck(dialer: dialer)
    // While this machine's node is down, the rest of the cluster may still respond.
    if !isNamed {
      endpoints += dialer.secured(InstalledNode.vips).filter { !endpoints.contains($0) }
    }
    var (view, failure): (MergedClusterStatus?, CommandFailure?)
    do { view = try await status(at: endpoints, dialer: dialer) } catch { failure = error }
    // Without a quorum, a node may be unable to verify a saved token.
    if view == nil, let local = LocalNodeLocator().nodes(at: endpoints).first,
      let root = try connection.access.rootDialer(for: local),
      let found = try? await status(at: [local], dialer: root)
    {
      (view, failure, dialer, endpoints) = (found, nil, root, [local])
    }
    var observations = await view?.runHostChecks(dialer: dialer) ?? []
    // On a busy host, a node can miss the deadline of one status request.
    if view?.status.nodes.contains(where: { !$0.reachable }) == true {
      view = (try? await status(at: endpoints, dialer: dialer)) ?? view
    }
    if isNamed || view != nil {
      let known = endpoints.map(\.description) + (view?.status.nodes.map(\.clientAddress) ?? [])
      nodes.removeAll { node in node.endpoint.map { !known.contains($0.description) } ?? false }
    }
    let machine = MachineChecks(
      kvnode: try? ProgramLocator.find("kvnode"), vip: address.flatMap { IPAddress($0) },
      interface: interface, dialer: dialer)
    for node in nodes { observations += await machine.run(for: node) }
    if nodes.isEmpty, !isNamed, failure?.isSilence == true {
      failure = nil
      observations = [.init(nil, .note("cluster", "has no node, and knows no cluster"))]
      observations += await machine.beforeSetup(
        data: directory.option.isEmpty ? nil : directory.data)
    } else if nodes.isEmpty {
      observations += machine.forVIP()
    }
    let diagnosis = Diagnosis(
      view?.status, statusError: failure.map(ExitHandler.text), observations)
    try Printer.print(as: output.format, json: diagnosis.json, diagnosis.lines(isVerbose: verbose))
    if let destination { try await save(diagnosis, view, nodes, to: destination, dialer: dialer) }
    let count = diagnosis.findings.count
    guard count == 0 else { throw CommandFailure("found \(count) problem\(count > 1 ? "s" : "")") }
  }

  private func status(at endpoints: [Endpoint], dialer: Dialer) async throws(CommandFailure)
    -> MergedClusterStatus
  {
    var view = try await MergedClusterStatus.gather(endpoints, timeout: timeout, dialer: dialer)
    try? await view.completeAddresses(
      isRequired: true, by: connection, timeout: timeout, dialer: dialer)
    return view
  }

  private func save(
    _ diagnosis: Diagnosis, _ view: MergedClusterStatus?, _ nodes: [MachineNode],
    to destination: OutputDestination, dialer: Dialer
  ) async throws {
    var report = DiagnosticReport([Kvctl.configuration.version])
    report.add("doctor", diagnosis.lines(isVerbose: true, isStyled: false))
    if let view { await report.add(view, timeout: timeout, dialer: dialer) }
    await report.add(nodes)
    try report.save(to: destination)
    let scope = nodes.isEmpty ? "; it has no logs, because no node of the cluster is here" : ""
    Terminal.printError("wrote \(destination.name)\(scope); read it before you share it")
  }
}
