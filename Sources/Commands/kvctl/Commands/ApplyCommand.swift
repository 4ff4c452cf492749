internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterManifest
internal import KeyValueClient

struct ApplyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "apply", abstract: "Make addresses, roles, users and quotas match a file.",
    discussion: """
      The file is YAML or JSON, as kvctl dump prints it, and is validated before the first change. \
      A listed role or user gets exactly the listed permissions or roles. \
      Drains and passwords are kept. An interrupted run can be repeated.

      Examples:
        kvctl apply site.yaml --dry-run
        kvctl apply site.yaml --prune
      """)

  @Argument(help: "The file, or - for standard input.", completion: .file()) var file: String
  @Flag(help: "Only print the changes. Exits with 3 if there are any.") var dryRun = false
  @Flag(help: "Remove what the file's sections do not list, except your own access.")
  var prune = false
  @Option(help: ArgumentHelp("How long to wait for an address to be released.", valueName: "time"))
  var releaseTimeout = DurationArgument(.seconds(90))
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    var reader = try TextFileReader(file, monitor: NoOpProgressMonitor())
    do {
      let manifest = try Manifest(parsing: reader.readAll(limit: Manifest.maxBytes))
      for warning in manifest.warnings { Terminal.printError("warning: \(warning)") }
      let client = try connection.client(dialer: Dialer())
      let cluster = try await ClusterState.read(from: client)
      let plan = try ApplyPlan(manifest, on: cluster, prunes: prune)
      if dryRun { try preview(plan) } else { try await apply(plan, with: client) }
    } catch let error as ManifestError {
      for line in error.lines(file: reader.name) { Terminal.printError(line) }
      throw CommandFailure("nothing was changed")
    }
  }

  private func preview(_ plan: ApplyPlan) throws {
    try Printer.print(
      as: output.format, json: Array(plan.json(applied: 0, isDryRun: true).utf8),
      plan.steps.flatMap(\.lines) + plan.closingLines(isDryRun: true))
    guard plan.steps.isEmpty else {
      throw CommandFailure("the cluster differs from the file", status: .negative)
    }
  }

  private func apply(_ plan: ApplyPlan, with client: KeyValueClient) async throws {
    var applied = 0
    func report(_ lines: [String]) throws(OutputError) {
      try Printer.print(
        as: output.format, json: Array(plan.json(applied: applied, isDryRun: false).utf8), lines)
    }
    do {
      try await PlanExecutor(plan, client: client, releaseTimeout: releaseTimeout.duration).run {
        applied += 1
        // A closed pipe counts as success, so it must not end the run halfway.
        if output.format != .json { try? Printer.print($0.lines) }
      }
    } catch {
      try? report([])
      throw error
    }
    try report(plan.closingLines(isDryRun: false))
    await DefinitionWarnings.print(for: plan.definitions, in: client)
    guard applied > 0, prune || !plan.definitions.isEmpty else { return }
    try await client.awaitHosts(within: connection.timeout) { one in
      prune || plan.definitions.contains { $0.address == one.address }
    }
  }
}
