import SmallWorlds
import TestTraits
import Testing

@Suite("Every network of five nodes in which a majority is connected")
struct PartialConnectivityTests {
  private static let initialStates = ConnectivityTrial.InitialState.all(5)

  private static func expectSettled(_ summary: ConnectivityTrialSummary) {
    for failure in summary.failures.prefix(3) {
      Issue.record("\(failure.trial.opening): \(failure.broken)")
    }
    #expect(summary.failures.isEmpty)
    #expect(summary.slowest <= Double(ConnectivityTrial.patience))
  }

  @Test("998 of the 1,024 graphs on five nodes have a connected majority")
  func count() {
    #expect(ConnectivityTrialSummary.connectedMajorities(5).count == 998)
    #expect(!ConnectivityGraph(graph: 0b1, of: 5).hasConnectedMajority)
    #expect(ConnectivityGraph(graph: 0b11, of: 5).hasConnectedMajority)
  }

  @Test(
    "pitfall 42: every graph elects a stable leader that commits every write",
    .optimized)
  func everyGraph() {
    var summary = ConnectivityTrialSummary()
    for (number, links) in ConnectivityTrialSummary.connectedMajorities(5).enumerated() {
      summary.add(ConnectivityTrial(links, Self.initialStates[number % Self.initialStates.count]))
    }
    Self.expectSettled(summary)
    // An election can only be blocked if the node with the longest log cannot reach a majority.
    for (_, initialState) in summary.blocked {
      guard case .tail = initialState else {
        Issue.record("blocked without a tail: \(initialState)")
        continue
      }
    }
    #expect(summary.settled > 940 && summary.settled + summary.blocked.count == 998)
  }

  @Test(
    "pitfall 42: bridge, ring, chain and star settle from every initial state",
    arguments: ["bridge", "ring", "chain", "star"])
  func namedTopologies(shape: String) {
    var links = ConnectivityGraph(none: 5)
    switch shape {
    case "bridge":  // Only node 2 reaches both {0, 1} and {3, 4}.
      for (a, b) in [(0, 1), (3, 4), (2, 0), (2, 1), (2, 3), (2, 4)] { links.connect(a, b) }
    case "ring": for node in 0..<5 { links.connect(node, (node + 1) % 5) }
    case "chain": for node in 0..<4 { links.connect(node, node + 1) }
    default: for node in 1..<5 { links.connect(0, node) }
    }
    var summary = ConnectivityTrialSummary()
    for initialState in Self.initialStates { summary.add(ConnectivityTrial(links, initialState)) }
    Self.expectSettled(summary)
    #expect(summary.trials == Self.initialStates.count)
  }

  @Test(
    "pitfall 46: leadership is stable with any one link cut in one direction", arguments: [3, 5])
  func oneWay(nodes: Int) {
    var summary = ConnectivityTrialSummary()
    for (number, links) in ConnectivityTrialSummary.oneWayCuts(nodes).enumerated() {
      let initialStates = ConnectivityTrial.InitialState.all(nodes)
      if nodes == 3 {
        for initialState in initialStates { summary.add(ConnectivityTrial(links, initialState)) }
      } else {
        summary.add(ConnectivityTrial(links, initialStates[number % initialStates.count]))
      }
    }
    Self.expectSettled(summary)
    #expect(summary.blocked.isEmpty)
  }

  @Test("pitfall 46: any three-node graph gets a stable leader unless none can be elected")
  func everyDirectedGraph() {
    var summary = ConnectivityTrialSummary()
    for number in 0..<64 {
      var links = ConnectivityGraph(none: 3)
      let pairs = [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)]
      for (bit, pair) in pairs.enumerated() where number >> bit & 1 == 1 {
        links[pair.0, pair.1] = true
      }
      summary.add(ConnectivityTrial(links, .idle(leader: number % 3)))
    }
    Self.expectSettled(summary)
    // No leader can be elected without at least one bidirectional link.
    #expect(summary.blocked.count == 27)
  }

  @Test("the node with the longest log blocks an election only if its vote is needed")
  func constrainedElection() {
    // Only three nodes are connected, so the middle node needs both votes. One node has an
    // unreplicated write.
    var links = ConnectivityGraph(none: 5)
    links.connect(0, 1)
    links.connect(1, 2)
    #expect(ConnectivityTrial(links, .tail(leader: 0)).run() == .blocked)
    guard case .settled = ConnectivityTrial(links, .tail(leader: 1)).run(),
      case .settled = ConnectivityTrial(links, .tail(leader: 4)).run()
    else {
      Issue.record("a middle node with the longest log, or a log out of reach, is no obstacle")
      return
    }
  }
}
