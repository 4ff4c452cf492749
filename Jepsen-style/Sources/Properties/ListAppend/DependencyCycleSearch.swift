import Histories

/// Finds cycles in the dependencies between transactions, and classifies each cycle by the weakest
/// consistency model it violates. The first pass uses only data dependencies, the second adds each
/// client's own order, and the third adds real-time order. Each pass looks for the anomalies G0,
/// G1c, G-single and G2-item in turn (see `ListAppendAnomaly.Kind`).
struct DependencyCycleSearch {
  private let graph: DependencyGraph
  private let operations: [HistoryOperation]
  private let keys: [HistoryValue]
  // For each transaction, whether a cycle has already been reported in its strongly connected
  // component. The simplest anomalies are searched for first, so further cycles in that component
  // are skipped.
  private var isReported: [Bool]
  private var anomalies: [ListAppendAnomaly] = []

  /// The maximum number of starting edges to try per strongly connected component, since each costs
  /// a graph traversal. If this limit hides a cycle with exactly one read-write edge (G-single),
  /// the anomaly is reported as the more general G2-item, which allows several such edges.
  private static let triedEdges = 256

  init(_ graph: DependencyGraph, _ operations: [HistoryOperation], keys: [HistoryValue]) {
    self.graph = graph
    self.operations = operations
    self.keys = keys
    isReported = Array(repeating: false, count: graph.edges.count)
  }

  mutating func run(limit: Int) -> [ListAppendAnomaly] {
    for order in ListAppendAnomaly.Order.allCases {
      let time = order.reasons
      let writes = time.union(.writeWrite)
      let reads = writes.union(.writeRead)
      let all = reads.union(.readWrite)
      find(.writeCycle, order, in: writes, with: .writeWrite, closing: writes, limit)
      find(.informationCycle, order, in: reads, with: .writeRead, closing: reads, limit)
      find(.singleAntiDependency, order, in: all, with: .readWrite, closing: reads, limit)
      find(.antiDependencyCycle, order, in: all, with: .readWrite, closing: all, limit)
    }
    return anomalies
  }

  // Finds one cycle per strongly connected component. The cycle must start with an edge whose kind
  // is in `special`, and return to its start along edges whose kinds are in `closing`.
  private mutating func find(
    _ kind: ListAppendAnomaly.Kind, _ order: ListAppendAnomaly.Order,
    in reasons: DependencyGraph.EdgeKinds, with special: DependencyGraph.EdgeKinds,
    closing: DependencyGraph.EdgeKinds, _ limit: Int
  ) {
    guard anomalies.count < limit else { return }
    for component in graph.components(reasons) where anomalies.count < limit {
      guard !component.contains(where: { isReported[$0] }) else { continue }
      let members = Set(component)
      let edges = component.flatMap { node in
        graph.edges[node].filter { $0.reason == special && members.contains($0.to) }
      }
      for edge in edges.prefix(Self.triedEdges) {
        guard
          let path = graph.path(
            from: edge.to, to: edge.from, closing, through: { members.contains($0) })
        else { continue }
        for member in component { isReported[member] = true }
        anomalies.append(anomaly(kind, order, [edge] + path))
        break
      }
    }
  }

  private func anomaly(
    _ kind: ListAppendAnomaly.Kind, _ order: ListAppendAnomaly.Order,
    _ cycle: [DependencyGraph.Edge]
  ) -> ListAppendAnomaly {
    // Start the reported cycle at a real transaction. Node indexes from `operations.count` up are
    // virtual nodes that represent the end of a list.
    let start = cycle.firstIndex { $0.from < operations.count } ?? 0
    let cycle = Array(cycle[start...] + cycle[..<start])
    var names: [Int: String] = [:]
    var involved: [HistoryOperation] = []
    for edge in cycle where edge.from < operations.count {
      involved.append(operations[edge.from])
      names[edge.from] = "T\(involved.count)"
    }
    var reasons: [String] = []
    var from = ""
    var missed = false
    for edge in cycle {
      from = names[edge.from] ?? from
      missed = missed || edge.reason == .readWrite
      guard let to = names[edge.to] else { continue }
      reasons.append(reason(missed ? .readWrite : edge.reason, from, to, key: edge.key))
      missed = false
    }
    return ListAppendAnomaly(kind: kind, order: order, operations: involved, reasons: reasons)
  }

  private func reason(
    _ reason: DependencyGraph.EdgeKinds, _ from: String, _ to: String, key: Int
  ) -> String {
    let list = key < 0 ? "" : "\(keys[key])"
    switch reason {
    case .writeWrite: return "\(from) < \(to): \(to) appended to \(list) after \(from)"
    case .writeRead: return "\(from) < \(to): \(to) read what \(from) appended to \(list)"
    case .readWrite: return "\(from) < \(to): \(from) read \(list) without what \(to) appended"
    case .process: return "\(from) < \(to): the same process, one after the other"
    default: return "\(from) < \(to): \(from) completed before \(to) began"
    }
  }
}

extension ListAppendAnomaly.Order {
  fileprivate var reasons: DependencyGraph.EdgeKinds {
    switch self {
    case .none: []
    case .process: .process
    case .realTime: [.process, .realTime]
    }
  }
}
