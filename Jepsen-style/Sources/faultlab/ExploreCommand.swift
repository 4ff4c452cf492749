internal import ArgumentParser
import SmallWorlds

/// `faultlab explore`: exhaustively checks the network graphs and event orders of small clusters.
struct ExploreCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "explore",
    abstract: "Goes through whole families of small worlds instead of drawing from them.",
    discussion: """
      --graphs: five nodes on every network with a connected majority, from every opening.
      --interleavings: every order of events of three nodes and two writes, to a depth.
      --addresses: subleases, pins and elections under every combination of a few faults.
      Without any, all.
      """)

  @Flag(help: "Networks of five nodes.")
  var graphs = false

  @Flag(help: "Interleavings of three nodes.")
  var interleavings = false

  @Flag(help: "Subleases, pins and the election of holders.")
  var addresses = false

  @Option(help: "Faults in one execution of --addresses.")
  var faults = 2

  @Option(help: "Times at which those faults can begin.")
  var slots = 10

  @Option(help: "Actions in one interleaving.")
  var depth = 11

  @Option(help: "Distinct interleaved states at which a search ends, whatever its depth.")
  var states = 8_000_000

  @Option(help: "Where the search begins: born, led, contested, unfinished; all without it.")
  var opening: InitialClusterState?

  @Option(help: "A bug to put in, to see the search find it.")
  var plant: InjectedBug?

  func validate() throws {
    guard min(depth, states, faults, slots) > 0 else {
      throw ValidationError("--depth, --states, --faults and --slots are positive")
    }
  }

  func run() throws {
    var passed = true
    let isAll = !graphs && !interleavings && !addresses
    if interleavings || isAll {
      for opening in opening.map({ [$0] }) ?? InitialClusterState.allCases {
        passed = explore(opening) && passed
      }
    }
    if graphs || isAll { passed = survey() && passed }
    for subject in FaultSearch.Subject.allCases where addresses || isAll {
      let search = FaultSearch(subject, faults: faults, slots: slots)
      print("\(subject): \(search.executions) executions")
      for line in search.trace + (search.broken.map { ["\($0)"] } ?? []) { print("  \(line)") }
      passed = search.broken == nil && passed
    }
    if !passed { throw ExitCode(1) }
  }

  private func explore(_ opening: InitialClusterState) -> Bool {
    var bounds = SearchBounds()
    bounds.depth = depth
    bounds.states = states
    var exploration = ModelChecker(opening, bounds, plant: plant)
    let report = exploration.run { progress in
      print("\(opening) depth \(progress.depth): \(progress.layers.last ?? 0) new states")
    }
    print(
      "\(opening): \(report.states) states of the world, \(report.machines) of a node, "
        + "\(report.actions) actions, depth \(report.depth)"
        + (report.isExhausted ? ", nothing left" : ""))
    guard let violation = report.broken else { return true }
    for line in report.trace { print("  \(line)") }
    print("  \(violation)")
    return false
  }

  private func survey() -> Bool {
    var total = ConnectivityTrialSummary()
    for links in ConnectivityTrialSummary.connectedMajorities(5) {
      for opening in ConnectivityTrial.InitialState.all(5) {
        total.add(ConnectivityTrial(links, opening))
      }
    }
    for links in ConnectivityTrialSummary.oneWayCuts(5) {
      for opening in ConnectivityTrial.InitialState.all(5) {
        total.add(ConnectivityTrial(links, opening))
      }
    }
    print(
      """
      graphs: \(total.trials) trials, \(total.settled) settled after at most \(total.slowest) \
      election timeouts, \(total.blocked.count) in which no node could win, \
      \(total.failures.count) failed
      """)
    for failure in total.failures { print("  \(failure.trial.opening): \(failure.broken)") }
    return total.failures.isEmpty
  }
}

extension InitialClusterState: ExpressibleByArgument {}
extension InjectedBug: ExpressibleByArgument {}
