/// The aggregated results of many connectivity trials.
package struct ConnectivityTrialSummary: Sendable {
  package private(set) var settled = 0
  package private(set) var blocked:
    [(links: ConnectivityGraph, opening: ConnectivityTrial.InitialState)] = []
  package private(set) var failures: [(trial: ConnectivityTrial, broken: ModelCheckViolation)] = []
  /// The longest time until the last leader change, in units of the maximum election timeout.
  package private(set) var slowest = 0.0
  /// The highest number of leader changes in one trial, including those before the partition.
  package private(set) var maxElections = 0

  package init() {}

  package var trials: Int { settled + blocked.count + failures.count }

  package mutating func add(_ trial: ConnectivityTrial) {
    switch trial.run() {
    case .settled(let timeouts, let elections):
      settled += 1
      slowest = max(slowest, timeouts)
      maxElections = max(maxElections, elections)
    case .blocked: blocked.append((trial.links, trial.opening))
    case .failed(let violation): failures.append((trial, violation))
    }
  }

  /// All undirected graphs on `count` nodes in which some component holds a majority (pitfall 42).
  package static func connectedMajorities(_ count: Int) -> [ConnectivityGraph] {
    (0..<1 << (count * (count - 1) / 2)).map { ConnectivityGraph(graph: $0, of: count) }
      .filter(\.hasConnectedMajority)
  }

  /// All fully connected networks of `count` nodes with one direction of one link removed (pitfall
  /// 46).
  package static func oneWayCuts(_ count: Int) -> [ConnectivityGraph] {
    (0..<count).flatMap { from in
      (0..<count).filter { $0 != from }.map { to in
        var links = ConnectivityGraph(all: count)
        links[from, to] = false
        return links
      }
    }
  }
}
