public import Histories

/// Checks strict serializability of transactions that append unique elements to lists and read
/// whole lists.
///
/// Reads reveal the order of each list's appends. From that order, the checker infers dependencies
/// between transactions (as defined by Adya), in the same way as Jepsen's Elle checker. It then
/// adds real-time edges and reports any cycle as an anomaly. This takes linear time, although the
/// general problem is NP-complete.
///
/// Lists that are never read are not checked. Neither are appends that have an unknown outcome and
/// appear in no read.
public enum ListAppendChecker {
  public enum Result: Sendable {
    case strictlySerializable
    /// Between one and `Limits.anomalies` anomalies, simplest first.
    case anomalous([ListAppendAnomaly])
  }

  public static func check(_ history: History) throws(PropertyError) -> Result {
    var keys = ValueInterner()
    var elements = ValueInterner()
    var transactions: [ListAppendTransaction] = []
    for (index, operation) in history.operations.enumerated() {
      transactions.append(try ListAppendTransaction(operation, at: index, &keys, &elements))
    }
    try requireUniqueElements(transactions, history)
    let orders = InferredAppendOrders(transactions, keys: keys.values, elements: elements.values)
    var anomalies = orders.anomalies.map { finding in
      ListAppendAnomaly(
        kind: finding.kind, order: .none,
        operations: finding.transactions.map { history.operations[$0] },
        reasons: [finding.reason])
    }
    var graph = DependencyGraph(nodes: transactions.count)
    graph.addDependencies(orders)
    graph.addTimeOrder(history.operations)
    var search = DependencyCycleSearch(graph, history.operations, keys: keys.values)
    anomalies += search.run(limit: Limits.anomalies - anomalies.count)
    return anomalies.isEmpty ? .strictlySerializable : .anomalous(anomalies)
  }

  private static func requireUniqueElements(
    _ transactions: [ListAppendTransaction], _ history: History
  ) throws(PropertyError) {
    var seen: Set<InferredAppendOrders.AppendedListElement> = []
    for transaction in transactions {
      for case .append(let key, let element) in transaction.parts
      where !seen.insert(InferredAppendOrders.AppendedListElement(key: key, element: element))
        .inserted
      {
        throw .unsuitable(
          history.operations[transaction.operation],
          reason: "elements must be unique within a list: reads could not be told apart")
      }
    }
  }
}
