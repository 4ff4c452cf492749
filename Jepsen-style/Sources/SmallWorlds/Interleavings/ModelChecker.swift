internal import Determinism
internal import RaftCore
internal import RaftTypes

/// Explores every execution of three Raft nodes within given bounds. The search is breadth-first,
/// so the first counterexample is a shortest one.
///
/// Clocks advance independently and messages arrive in any order, so the verified properties do not
/// rely on synchronized clocks or ordered delivery. The nodes of a new cluster are interchangeable.
/// To skip equivalent executions, node 1 always acts first, and node 2 acts before node 3.
package struct ModelChecker {
  /// The statistics and result of a search.
  package struct Report: Sendable {
    /// The number of distinct cluster states. `machines` counts distinct node states.
    package fileprivate(set) var states = 0
    package fileprivate(set) var machines = 0
    /// The number of actions that the search tried, including those that reached no new state.
    package fileprivate(set) var actions = 0
    /// The depth to which all executions were explored.
    package fileprivate(set) var depth = 0
    /// The number of new states at each depth.
    package fileprivate(set) var layers: [Int] = []
    /// The highest number of entries committed in any execution. `maxLeaderships` is the highest
    /// number of terms with a leader in any execution.
    package fileprivate(set) var maxCommitted = 0
    package fileprivate(set) var maxLeaderships = 0
    /// Whether the state space was exhausted before the depth limit.
    package fileprivate(set) var isExhausted = false
    /// The violated invariant, if any. `trace` lists the actions that lead to it.
    package fileprivate(set) var broken: ModelCheckViolation?
    package fileprivate(set) var trace: [String] = []
  }

  private struct FrontierState {
    let cluster: ModelClusterState
    /// The index in `steps` of the action that reached this state.
    let step: UInt32
  }
  private struct TraceStep {
    let parent: UInt32
    let node: UInt8
    let action: ModelCheckerAction
  }

  let bounds: SearchBounds
  var transitions: StateTransitionCache
  var invariants = ClusterInvariantChecker()
  private var steps: [TraceStep] = []
  private var seen: Set<UInt64> = []
  private let initialState: InitialClusterState
  private let bootstrapState: ModelClusterState
  private var report = Report()

  package init(
    _ initialState: InitialClusterState = .born, _ bounds: SearchBounds = SearchBounds(),
    plant: InjectedBug? = nil
  ) {
    self.bounds = bounds
    self.initialState = initialState
    let settings = Self.settings
    transitions = StateTransitionCache(settings)
    let genesis = ModelClusterBootstrap.genesis(3)
    let (historyID, elected) = invariants.emptyHistory()
    var nodes: [UInt32] = []
    for id in ModelClusterBootstrap.ids(3) {
      var node = ModelNode(
        id, genesis: genesis, settings: settings, at: Instant(nanoseconds: 1_000_000_000),
        injectedBug: plant)
      _ = try? transitions.skipStartupDelay(&node)
      nodes.append(transitions.number(of: node))
    }
    bootstrapState = ModelClusterState(nodes: nodes, historyID: historyID, elected: elected)
  }

  // Use few heartbeats per election timeout, because each adds an action to the search.
  private static var settings: Settings {
    (try? Settings(
      heartbeat: .milliseconds(100), minElectionTimeout: .milliseconds(300),
      maxElectionTimeout: .milliseconds(400))) ?? .lan
  }

  /// Runs the search.
  /// - Parameter progress: Called after each completed depth.
  package mutating func run(progress: (Report) -> Void = { _ in }) -> Report {
    do throws(ModelCheckViolation) {
      var layer = [try root()]
      seen.insert(layer[0].cluster.fingerprint)
      report.layers = [1]
      while report.depth < bounds.depth, !report.isExhausted, seen.count < bounds.states {
        let before = seen.count
        // States at the final depth are checked and counted, but not stored.
        layer = try expand(layer, keeping: report.depth + 1 < bounds.depth)
        report.depth += 1
        report.layers.append(seen.count - before)
        report.isExhausted = seen.count == before
        updateReport()
        progress(report)
      }
    } catch {
      report.broken = error
      updateReport()
    }
    return report
  }

  private mutating func updateReport() {
    report.states = seen.count
    report.machines = transitions.nodes.count
    report.maxCommitted = invariants.maxCommitted
    report.maxLeaderships = invariants.maxLeaderTerms
  }

  private mutating func root() throws(ModelCheckViolation) -> FrontierState {
    steps = [TraceStep(parent: 0, node: 0, action: .expire)]
    var cluster = bootstrapState
    try prepare(initialState, &cluster)
    cluster.usage = ConsumedSearchBudget()
    return FrontierState(cluster: cluster, step: 0)
  }

  private mutating func expand(
    _ layer: [FrontierState], keeping keeps: Bool
  ) throws(ModelCheckViolation) -> [FrontierState] {
    var next: [FrontierState] = []
    for visit in layer {
      for (index, action) in enabledActions(visit.cluster) {
        report.actions += 1
        var cluster = visit.cluster
        do throws(ModelCheckViolation) {
          guard try apply(action, at: index, &cluster), seen.insert(cluster.fingerprint).inserted
          else { continue }
        } catch {
          report.trace = trace(to: visit.step, then: action, at: index)
          throw error
        }
        guard keeps else { continue }
        steps.append(
          TraceStep(parent: visit.step, node: UInt8(index), action: action))
        next.append(FrontierState(cluster: cluster, step: UInt32(steps.count - 1)))
      }
    }
    return next
  }

  /// Applies `action` to the node at `index`.
  /// - Returns: Whether anything changed. If delivering a message would have no effect, the message
  ///   stays in flight. The search misses no executions that way.
  mutating func apply(
    _ action: ModelCheckerAction, at index: Int, _ cluster: inout ModelClusterState
  ) throws(ModelCheckViolation) -> Bool {
    let old = cluster.nodes[index]
    let outcome = transitions.outcome(of: action, at: old, proposal: cluster.usage.proposals)
    if let violation = outcome.violation { throw violation }
    guard outcome.node != old || !outcome.sent.isEmpty else { return false }
    switch action {
    case .deliver(let message): cluster.take(message)
    case .deliverCopy: cluster.usage.copies += 1
    case .expire: cluster.usage.expiries += 1
    case .expireVotePromise: cluster.usage.lingers += 1
    case .propose: cluster.usage.proposals += 1
    case .restart: cluster.usage.restarts += 1
    case .saveHardState, .saveLog: break
    }
    cluster.nodes[index] = outcome.node
    cluster.send(outcome.sent)
    try invariants.check(&cluster, changedAt: index, transitions)
    return true
  }

  private func enabledActions(_ cluster: ModelClusterState) -> [(Int, ModelCheckerAction)] {
    var enabledActions: [(Int, ModelCheckerAction)] = []
    var last: UInt32?
    for message in cluster.inFlight where message != last {
      last = message
      let index = Int(transitions.messages[message].to.number) - 1
      guard mayAct(index, cluster) else { continue }
      enabledActions.append((index, .deliver(message)))
      if cluster.usage.copies < bounds.copies {
        enabledActions.append((index, .deliverCopy(message)))
      }
    }
    for index in cluster.nodes.indices where mayAct(index, cluster) {
      let summary = transitions.summary(cluster.nodes[index])
      if summary.hasHardStates { enabledActions.append((index, .saveHardState)) }
      if summary.hasWrites { enabledActions.append((index, .saveLog)) }
      if summary.isLeader, cluster.usage.proposals < bounds.proposals {
        enabledActions.append((index, .propose))
      }
      if cluster.usage.expiries < bounds.expiries { enabledActions.append((index, .expire)) }
      if cluster.usage.lingers < bounds.lingers {
        enabledActions.append((index, .expireVotePromise))
      }
      if cluster.usage.restarts < bounds.restarts { enabledActions.append((index, .restart)) }
    }
    return enabledActions
  }

  private func mayAct(_ index: Int, _ cluster: ModelClusterState) -> Bool {
    initialState != .born || index == 0
      || cluster.nodes[index - 1] != bootstrapState.nodes[index - 1]
  }

  // MARK: Counterexample traces

  private func trace(to step: UInt32, then last: ModelCheckerAction, at index: Int) -> [String] {
    var lines = [line(last, at: index)]
    var step = step
    while step != 0 {
      let taken = steps[Int(step)]
      lines.append(line(taken.action, at: Int(taken.node)))
      step = taken.parent
    }
    return lines.reversed()
  }

  private func line(_ action: ModelCheckerAction, at index: Int) -> String {
    let node = "n\(index + 1)"
    switch action {
    case .deliver(let message):
      return "\(node) hears \(Self.describe(transitions.messages[message]))"
    case .deliverCopy(let message):
      return "\(node) hears a copy of \(Self.describe(transitions.messages[message]))"
    case .expire: return "\(node)'s deadline passes"
    case .expireVotePromise: return "\(node) waits for nobody any more"
    case .propose: return "\(node) is asked to write"
    case .saveHardState: return "\(node)'s ballot is durable"
    case .saveLog: return "\(node)'s next log write is durable"
    case .restart: return "\(node) dies and starts again"
    }
  }

  private static func describe(_ envelope: Envelope) -> String {
    let message = "\(envelope.message)".replacing("RaftTypes.", with: "")
      .replacing("Determinism.", with: "")
    return "\(envelope.from) in \(envelope.term): \(message)"
  }
}
