/// Searches for a linearization of the calls on one object.
///
/// Uses just-in-time linearization (Lowe, "Testing for linearizability", 2017, after Wing and Gong,
/// 1993). The search processes events in order and keeps every possible order of the calls so far.
/// Such a candidate order is called a configuration. When a call completes, every candidate must
/// include that call, so the search appends it where it is missing, possibly after other pending
/// calls. If no valid candidate remains, the preceding events are the longest linearizable prefix.
///
/// Three rules keep the set of candidates small without changing the result:
/// - A read is linearized as soon as the state matches its result, since it has no side effects.
/// - Identical calls with unknown outcomes are linearized in invocation order.
/// - A candidate is dropped if an equivalent one is less constrained
///   (`LinearizationCandidate.constraints`).
///
/// At most `width` candidates are kept. Finding a valid order is always conclusive. If the search
/// fails after discarding candidates to meet this limit, it must be repeated with a greater
/// `width`. Linearizable histories rarely need that.
struct LinearizationSearch<Model: SequentialModel> {
  /// The result of searching for a linearization of one object's calls.
  enum Outcome {
    case linearizable
    case blocked(Counterexample)
    /// No linearization was found, but candidates were discarded to stay within `width`, so the
    /// result is inconclusive.
    case tooNarrow
    case outOfSteps
  }

  /// The operation that could not be linearized, and the search state at that point.
  struct Counterexample {
    let operation: Int
    let event: Int
    let order: [Int]
    let orderLength: Int
    let open: [Int]
    let states: [Model.State]
  }

  private typealias Config = LinearizationCandidate<Model.State>
  private typealias Configs = LinearizationCandidateSet<Model.State>

  private struct PendingCall {
    let call: Model.Call
    let slot: Int
    let operation: Int
  }

  private let model: Model
  private let calls: [TimestampedOperation<Model.Call>]
  private let width: Int
  private var isExhaustive = true
  private var trail = LinearizationOrderTree()
  private var frontier: [Config]
  private var openReads: [PendingCall] = []
  private var openWrites: [PendingCall] = []
  // The calls with unknown outcomes. Each inner array holds identical calls in invocation order.
  private var unknowns: [[PendingCall]] = []
  private var unknownGroupIndexes: [Model.Call: Int] = [:]
  private var freeSlots: [Int] = []
  private var slotCount = 0

  /// The remaining work budget. Applying a call to the model or comparing two candidate orders
  /// costs one step.
  private(set) var steps: Int

  /// Each temporary set in `extend` holds at most `width * capacityPerWidth` candidate orders.
  static var capacityPerWidth: Int { 4 }

  /// - Parameters:
  ///   - calls: The calls in invocation order.
  ///   - width: The maximum number of candidate orders kept after each completed call. The least
  ///     constrained ones are kept.
  ///   - steps: The work budget.
  init(_ model: Model, _ calls: [TimestampedOperation<Model.Call>], width: Int, steps: Int) {
    self.model = model
    self.calls = calls
    self.width = width
    self.steps = steps
    frontier = [Config(state: model.initial, trail: LinearizationOrderTree.start)]
  }

  mutating func run() -> Outcome {
    // The indexes of completed calls, in completion order.
    let completions = calls.indices.filter { calls[$0].completed != nil }
      .sorted { (calls[$0].completed ?? 0) < (calls[$1].completed ?? 0) }
    var next = 0
    for index in completions {
      guard let event = calls[index].completed else { continue }
      while next < calls.count, calls[next].invoked < event {
        open(calls[next])
        next += 1
      }
      let isRead = model.isReadOnly(calls[index].call)
      let passed = complete(calls[index].operation, isRead: isRead)
      guard steps > 0 else { return .outOfSteps }
      guard passed else {
        return isExhaustive
          ? .blocked(counterexample(at: event, calls[index].operation)) : .tooNarrow
      }
      collectTrail()
    }
    return .linearizable
  }

  // MARK: Invocation events

  private mutating func open(_ call: TimestampedOperation<Model.Call>) {
    guard call.completed != nil else {
      // Ignore a read with an unknown outcome: it changes no state and has no result to check.
      guard !model.isReadOnly(call.call) else { return }
      let unknown = PendingCall(call: call.call, slot: takeSlot(), operation: call.operation)
      if let position = unknownGroupIndexes[call.call] {
        unknowns[position].append(unknown)
      } else {
        unknownGroupIndexes[call.call] = unknowns.count
        unknowns.append([unknown])
      }
      return
    }
    let opened = PendingCall(call: call.call, slot: takeSlot(), operation: call.operation)
    guard model.isReadOnly(call.call) else {
      openWrites.append(opened)
      return
    }
    openReads.append(opened)
    for index in frontier.indices {
      var config = frontier[index]
      config.constraints.insert(opened.slot)
      let waiting = config
      satisfyReads(of: &config)
      config.trail = record(nil, from: waiting, to: config)
      frontier[index] = config
    }
  }

  private mutating func takeSlot() -> Int {
    if let slot = freeSlots.popLast() { return slot }
    slotCount += 1
    return slotCount - 1
  }

  // MARK: Completion events

  // Handles the completion of `operation` by keeping only the candidate orders in which it can have
  // taken effect. Returns false if there are none.
  private mutating func complete(_ operation: Int, isRead: Bool) -> Bool {
    let list = isRead ? openReads : openWrites
    guard let position = list.firstIndex(where: { $0.operation == operation }) else {
      preconditionFailure("operation \(operation) completes but is not open")
    }
    let target = list[position]
    let unresolved = frontier.filter { !hasEffect(target.slot, isRead: isRead, in: $0) }
    if !unresolved.isEmpty {
      var reached = Configs()
      for config in frontier where hasEffect(target.slot, isRead: isRead, in: config) {
        reached.insert(config)
      }
      extend(unresolved, until: target, isRead: isRead, into: &reached)
      guard !reached.isEmpty else { return false }
      frontier = narrowed(reached.live)
    }
    if isRead {
      openReads.remove(at: position)
    } else {
      openWrites.remove(at: position)
      clearSlot(target.slot)
    }
    freeSlots.append(target.slot)
    return true
  }

  // Clears a completed call's bit in every candidate order, so that another pending call can use
  // that bit position (`slot`). Drops candidates that become redundant as a result.
  private mutating func clearSlot(_ slot: Int) {
    guard frontier.count > 1 else {
      for index in frontier.indices { frontier[index].done.remove(slot) }
      return
    }
    var kept = Configs()
    for var config in frontier {
      config.done.remove(slot)
      kept.insert(config)
    }
    frontier = kept.live
  }

  // Returns at most `width` of the candidate orders in `configs`. Prefers those with the fewest
  // constraints, because they are the most likely to lead to a valid linearization.
  private mutating func narrowed(_ configs: [Config]) -> [Config] {
    guard configs.count > width else { return configs }
    isExhaustive = false
    let constraintCounts = configs.map(\.constraints.count)
    // Break ties by index, so that the order does not depend on the sort algorithm.
    let order = configs.indices.sorted { (constraintCounts[$0], $0) < (constraintCounts[$1], $1) }
    return order.prefix(width).map { configs[$0] }
  }

  private func hasEffect(_ slot: Int, isRead: Bool, in config: Config) -> Bool {
    isRead ? !config.constraints.contains(slot) : config.done.contains(slot)
  }

  // Appends pending calls to each candidate order in `seeds`, in every valid sequence, until the
  // call `target` has taken effect. Adds the resulting candidates to `reached`.
  private mutating func extend(
    _ seeds: [Config], until target: PendingCall, isRead: Bool, into reached: inout Configs
  ) {
    var visited = Configs()
    for seed in seeds { visited.insert(seed) }
    let capacity = Self.capacityPerWidth * width
    var next = 0
    while next < visited.inserted.count, steps > 0 {
      defer { next += 1 }
      guard visited.isLive(next) else { continue }
      let config = visited.inserted[next]
      let compared = visited.comparisons + reached.comparisons
      for (successor, open) in successors(of: config, first: isRead ? nil : target) {
        let reachesTarget = hasEffect(target.slot, isRead: isRead, in: successor)
        guard (reachesTarget ? reached.inserted.count : visited.inserted.count) < capacity else {
          isExhaustive = false
          if reachesTarget { return }
          continue
        }
        if reachesTarget {
          reached.insert(successor) { record(open.operation, from: config, to: successor) }
        } else {
          visited.insert(successor) { record(open.operation, from: config, to: successor) }
        }
      }
      steps -= visited.comparisons + reached.comparisons - compared
    }
  }

  // Returns the candidate orders that result from appending one pending call to `config`. `target`
  // is tried first, because appending it directly can make longer sequences redundant.
  private mutating func successors(
    of config: Config, first target: PendingCall?
  ) -> [(Config, PendingCall)] {
    var successors: [(Config, PendingCall)] = []
    if let target { addSuccessor(target, isUnknown: false, in: config, &successors) }
    for open in openWrites where open.slot != target?.slot && !config.done.contains(open.slot) {
      addSuccessor(open, isUnknown: false, in: config, &successors)
    }
    for equal in unknowns {
      if let open = firstUnused(of: equal, in: config) {
        addSuccessor(open, isUnknown: true, in: config, &successors)
      }
    }
    return successors
  }

  // Returns the first of these identical calls that `config` has not linearized yet. They are
  // linearized in order, so a binary search finds it.
  private func firstUnused(of equal: [PendingCall], in config: Config) -> PendingCall? {
    var low = 0
    var high = equal.count
    while low < high {
      let middle = (low + high) / 2
      if config.constraints.contains(equal[middle].slot) { low = middle + 1 } else { high = middle }
    }
    return low < equal.count ? equal[low] : nil
  }

  private mutating func addSuccessor(
    _ open: PendingCall, isUnknown: Bool, in config: Config,
    _ successors: inout [(Config, PendingCall)]
  ) {
    steps -= 1
    guard let state = model.apply(open.call, to: config.state) else { return }
    // Skip a call with an unknown outcome if it would not change the state. Leaving it unused keeps
    // it available for later.
    guard !(isUnknown && state == config.state) else { return }
    var successor = config
    successor.state = state
    if isUnknown {
      successor.constraints.insert(open.slot)
    } else {
      successor.done.insert(open.slot)
    }
    satisfyReads(of: &successor)
    successors.append((successor, open))
  }

  private func satisfyReads(of config: inout Config) {
    for read in openReads where config.constraints.contains(read.slot) {
      if model.apply(read.call, to: config.state) != nil { config.constraints.remove(read.slot) }
    }
  }

  // Appends `operation`, if any, to the tree of linearization orders (`trail`), together with the
  // pending reads that it made valid. Returns the last tree node.
  private mutating func record(_ operation: Int?, from config: Config, to next: Config) -> Int32 {
    var node = config.trail
    if let operation { node = trail.append(operation, after: node) }
    for read in openReads
    where config.constraints.contains(read.slot) && !next.constraints.contains(read.slot) {
      node = trail.append(read.operation, after: node)
    }
    return node
  }

  // MARK: Counterexamples and garbage collection

  private func counterexample(at event: Int, _ operation: Int) -> Counterexample {
    var states: [Model.State] = []
    for config in frontier where !states.contains(config.state) {
      guard states.count < Limits.witnessStates else { break }
      states.append(config.state)
    }
    let node = frontier.first?.trail ?? LinearizationOrderTree.start
    let open = openReads + openWrites + unknowns.flatMap { $0 }
    return Counterexample(
      operation: operation, event: event,
      order: trail.order(to: node, limit: Limits.witnessOperations),
      orderLength: trail.length(to: node),
      open: Array(
        open.map(\.operation).filter { $0 != operation }.sorted()
          .suffix(Limits.witnessOperations)),
      states: states)
  }

  private mutating func collectTrail() {
    guard trail.isDueForCollection else { return }
    var nodes = frontier.map(\.trail)
    trail.collect(&nodes)
    for index in frontier.indices { frontier[index].trail = nodes[index] }
  }
}
