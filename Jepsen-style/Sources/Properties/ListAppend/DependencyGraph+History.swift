import Histories

extension DependencyGraph {
  /// Adds the write-write, write-read and read-write edges implied by the reads.
  mutating func addDependencies(_ orders: InferredAppendOrders) {
    for key in orders.orders.indices {
      let sources = orders.orders[key].map { element in
        orders.source(of: element, in: key)
      }
      for (first, second) in zip(sources, sources.dropFirst()) {
        if let first, let second { add(first, before: second, .writeWrite, key: key) }
      }
    }
    for read in orders.externalReads {
      let order = orders.orders[read.key]
      if read.length > 0, let source = orders.source(of: order[read.length - 1], in: read.key) {
        add(source, before: read.transaction, .writeRead, key: read.key)
      }
      if read.length < order.count, let next = orders.source(of: order[read.length], in: read.key) {
        add(read.transaction, before: next, .readWrite, key: read.key)
      }
    }
    addUnseenAppends(orders)
  }

  // Adds edges for acknowledged appends that no read observed. Such an append must come after the
  // appends of all observed elements, and after every read that returned all of those elements. The
  // edges pass through one virtual node per list, which avoids an edge for every pair of reader and
  // appender.
  private mutating func addUnseenAppends(_ orders: InferredAppendOrders) {
    var unseen: [[Int]] = Array(repeating: [], count: orders.orders.count)
    var readers = unseen
    for (index, transaction) in orders.transactions.enumerated()
    where transaction.outcome == .ok {
      for key in transaction.appendedKeys
      where !transaction.appends(to: key).contains(where: { orders.isSeen($0, in: key) }) {
        unseen[key].append(index)
      }
    }
    for read in orders.externalReads where read.length == orders.orders[read.key].count {
      readers[read.key].append(read.transaction)
    }
    for key in unseen.indices where !unseen[key].isEmpty {
      let end = addNode()
      for appender in unseen[key] { add(end, before: appender, .writeWrite, key: key) }
      if let last = orders.orders[key].last, let source = orders.source(of: last, in: key) {
        add(source, before: end, .writeWrite, key: key)
      }
      let appenders = Set(unseen[key])
      // A transaction that both read the whole list and appended to it gets direct edges, because
      // going through the list's virtual end node would make the transaction depend on itself. Any
      // two such transactions form a lost update, so it is enough to link the first one (`updater`)
      // with the others.
      var updater: Int?
      for reader in readers[key] {
        guard appenders.contains(reader) else {
          add(reader, before: end, .readWrite, key: key)
          continue
        }
        guard let first = updater else {
          updater = reader
          for appender in unseen[key] { add(reader, before: appender, .readWrite, key: key) }
          continue
        }
        add(reader, before: first, .readWrite, key: key)
      }
    }
  }

  /// Adds edges for each client's own order and for real-time order. Each transaction gets edges
  /// only from the most recently completed transactions, because earlier ones follow by
  /// transitivity.
  mutating func addTimeOrder(_ operations: [HistoryOperation]) {
    var timeline: [(event: Int, operation: Int, isEnd: Bool)] = []
    for (index, operation) in operations.enumerated() where operation.outcome != .failed {
      timeline.append((operation.invoked, index, false))
      if let completed = operation.completed { timeline.append((completed, index, true)) }
    }
    timeline.sort { $0.event < $1.event }
    var latest: [Int] = []
    var previous: [HistoryProcess: Int] = [:]
    for entry in timeline {
      let operation = operations[entry.operation]
      guard entry.isEnd else {
        if let earlier = previous[operation.process] {
          add(earlier, before: entry.operation, .process)
        }
        for earlier in latest { add(earlier, before: entry.operation, .realTime) }
        continue
      }
      previous[operation.process] = entry.operation
      latest.removeAll { operations[$0].precedes(operation) }
      latest.append(entry.operation)
    }
  }
}
