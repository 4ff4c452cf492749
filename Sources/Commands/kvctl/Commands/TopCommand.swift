internal import AdminJSON
internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText

struct TopCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "top", abstract: "Show live cluster status until Ctrl-C.",
    discussion: """
      Shows the output of kvctl status and the write rate. For more detail, open the dashboard at \
      any node's client address in a browser. -o json prints the status as one line per interval.

      Examples:
        kvctl top --interval 2s
      """)

  @Option(help: ArgumentHelp("Refresh interval.", valueName: "time"))
  var interval = DurationArgument(.seconds(1))
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard interval.duration >= .milliseconds(100) else {
      throw ValidationError("--interval must be 100ms or more.")
    }
  }

  func run() async throws {
    let dialer = Dialer()
    let endpoints = try connection.resolvedWithoutVIPCheck(dialer: dialer)
    InterruptSignal.watch()
    var before: (revision: UInt64, at: ContinuousClock.Instant)?
    while !InterruptSignal.isRequested {
      var lines: [String]
      var json = JSONWriter()
      do throws(CommandFailure) {
        let view = try await MergedClusterStatus.gather(
          endpoints, timeout: .seconds(1), dialer: dialer)
        let status = view.status
        status.writeJSON(to: &json)
        let now = ContinuousClock.now
        let revision = status.revision.number
        lines = StatusScreen(status: status).lines + view.warnings.map { Terminal.styled($0, .red) }
        if let before, revision >= before.revision {
          let rate = Double(revision - before.revision) / ((now - before.at) / .seconds(1))
          let end = lines.firstIndex(of: "") ?? lines.endIndex
          lines.insert("writes   \(NumberFormat.grouped(Int(rate.rounded()))) /s", at: end)
        }
        before = (revision, now)
      } catch {
        // If the cluster has responded before, keep polling, because it may recover.
        guard before != nil else { throw error }
        lines = [Terminal.styled(error.message, .red)]
        json.value(document: JSONWriter.object { $0.member("error", error.message) })
      }
      var printer = Printer()
      if output.format == .json { try printer.line(json.bytes) } else { try printer.screen(lines) }
      try printer.flush()
      let end = ContinuousClock.now + interval.duration
      while ContinuousClock.now < end, !InterruptSignal.isRequested {
        try? await Task.sleep(for: min(.milliseconds(100), interval.duration))
      }
    }
  }
}
