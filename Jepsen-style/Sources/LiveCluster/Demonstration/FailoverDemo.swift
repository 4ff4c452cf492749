internal import Determinism
internal import ProcessSupport

/// The failover demo. A client writes a counter through the virtual IP while the node that holds
/// the address is killed, suspended and disconnected in turn. For comparison, the same faults are
/// then injected into keepalived on the same test network.
package struct FailoverDemo {
  private let lab: NamespaceTestCluster
  private let directory: String
  private let console = DemoConsole()

  private static let steps: [(kind: FailoverFaultKind, words: String)] = [
    (.kill, "kill -9 of its process"), (.freeze, "SIGSTOP of all its processes"),
    (.linkDown, "its cable is pulled"),
  ]

  /// Creates a demo that writes the logs of its client and VIP observer to `directory`.
  package init(_ lab: NamespaceTestCluster, report directory: String) {
    self.lab = lab
    self.directory = directory
  }

  /// Runs the demo and returns whether Quoin kept its safety guarantees.
  package func run() async throws -> Bool {
    let isSafe = try await showQuoin()
    guard KeepalivedInstance.isInstalled else {
      console.line(
        "\nkeepalived is not installed; scripts/demos/failover --with-keepalived does that")
      return isSafe
    }
    try await showKeepalived()
    return isSafe
  }

  private func showQuoin() async throws -> Bool {
    let endpoint = lab.plan.endpoint
    console.line(
      console.styled("Quoin, profile \(lab.plan.profile): three nodes, one address", .bold))
    console.line(
      "A client counts at \(endpoint), every 5 ms over a new connection; an observer asks every "
        + "10 ms\n"
        + "who has the address.\n")
    let run = try FailoverTestRunner(lab, report: directory, seed: 1) { _ in }
    let counter = Task { [console, path = run.probeLogPath] in try await Self.count(path, console) }
    defer { counter.cancel() }
    for step in Self.steps {
      try await Task.sleep(for: .seconds(1))
      guard let round = try await run.runRound(step.kind, 1) else { break }
      let gap = "\(FailoverMeasurement.milliseconds(round.downtime)) ms"
      console.line(
        "  \(DemoConsole.padded(step.words, 32)) h\(round.from) -> h\(round.to)   "
          + console.styled("\(gap) without an answer", .good))
    }
    counter.cancel()
    _ = await counter.result
    let verdict = try await run.finish()
    console.line(
      verdict.isSafe
        ? "  " + console.styled("never two holders; nothing left behind on any host", .good)
        : "  " + console.styled("two holders: \(verdict.overlaps.count) times", .bad))
    for problem in verdict.problems { console.line("  " + console.styled(problem, .bad)) }
    return verdict.isSafe
  }

  /// Displays the client's counter until the task is canceled.
  private static func count(_ path: String, _ console: DemoConsole) async throws {
    let log = try WriteProbeLogReader(path)
    var last: WriteProbeResult?
    var written = 0
    while !Task.isCancelled {
      log.refresh()
      written += log.probes.count { $0.outcome == .written }
      last = log.probes.last { $0.outcome == .written } ?? last
      log.discard(before: .max)
      if let last {
        let age = (BootClock.now().nanoseconds - last.end) / 1_000_000
        let message = age < 20 ? "" : console.styled("   no answer for \(age) ms", .bad)
        console.showProgress("  counter \(last.number), \(written) written\(message)")
      }
      try await Task.sleep(for: .milliseconds(40))
    }
  }

  private func showKeepalived() async throws {
    console.line("\n" + console.styled("keepalived, 1 s adverts, the same three faults", .bold))
    console.line("Its address has no service behind it; nobody answering for it is its gap.\n")
    for step in Self.steps {
      let trial = try KeepalivedScenario(lab, in: directory + "/keepalived-\(step.kind.rawValue)")
      let outcome = try await trial.run(step.kind)
      let message =
        outcome.hasTwoHolders
        ? console.styled("two holders, until somebody ends it", .bad)
        : console.styled(
          "nobody for \(FailoverMeasurement.milliseconds(outcome.downtime)) ms", .dim)
      console.line("  \(DemoConsole.padded(step.words, 32)) \(message)")
    }
  }
}
