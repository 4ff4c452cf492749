import Histories

/// Infers each list's append order from the reads, and finds reads that fit no order.
///
/// Lists only grow at the end, so the longest read gives the order, and every other read must be a
/// prefix of it (section 3 of the paper on Jepsen's Elle checker).
struct InferredAppendOrders {
  struct AppendedListElement: Hashable {
    let key: Int
    let element: Int32
  }

  /// A transaction's read of a list, excluding its own appends. The first `length` elements that it
  /// read were appended by other transactions.
  struct ObservedListPrefix {
    let transaction: Int
    let key: Int
    let length: Int
  }

  /// An anomaly that is visible without a cycle search. Transactions are identified by index.
  struct ReadAnomaly {
    let kind: ListAppendAnomaly.Kind
    let transactions: [Int]
    let reason: String
  }

  let transactions: [ListAppendTransaction]
  private(set) var orders: [[Int32]]
  private(set) var externalReads: [ObservedListPrefix] = []
  private(set) var anomalies: [ReadAnomaly] = []
  /// The index of the transaction that appended each element.
  private(set) var appender: [AppendedListElement: Int] = [:]

  /// The elements that appear in some read.
  private var seen: Set<AppendedListElement> = []
  private var longestReader: [Int]
  private let names: (keys: [HistoryValue], elements: [HistoryValue])

  /// - Precondition: no element is appended twice to one list.
  init(
    _ transactions: [ListAppendTransaction], keys: [HistoryValue], elements: [HistoryValue]
  ) {
    self.transactions = transactions
    names = (keys, elements)
    orders = Array(repeating: [], count: keys.count)
    longestReader = Array(repeating: -1, count: keys.count)
    for (index, transaction) in transactions.enumerated() {
      for case .append(let key, let element) in transaction.parts {
        let previous = appender.updateValue(
          index, forKey: AppendedListElement(key: key, element: element))
        precondition(previous == nil, "element \(element) of list \(key) is appended twice")
      }
    }
    for (index, transaction) in transactions.enumerated() where transaction.outcome == .ok {
      for case .read(let key, let list?) in transaction.parts
      where longestReader[key] < 0 || list.count > orders[key].count {
        orders[key] = list
        longestReader[key] = index
      }
    }
    for key in orders.indices {
      seen.formUnion(orders[key].map { AppendedListElement(key: key, element: $0) })
      checkOrder(of: key)
    }
    for index in transactions.indices where transactions[index].outcome == .ok {
      checkReads(of: index)
    }
  }

  /// Whether any read of the list contains the element.
  func isSeen(_ element: Int32, in key: Int) -> Bool {
    seen.contains(AppendedListElement(key: key, element: element))
  }

  func source(of element: Int32, in key: Int) -> Int? {
    appender[AppendedListElement(key: key, element: element)]
  }

  private mutating func report(
    _ kind: ListAppendAnomaly.Kind, _ transactions: [Int], _ reason: String
  ) {
    guard anomalies.count < Limits.anomalies else { return }
    anomalies.append(ReadAnomaly(kind: kind, transactions: transactions, reason: reason))
  }

  private mutating func checkOrder(of key: Int) {
    let name = names.keys[key]
    let reader = longestReader[key]
    var encountered: Set<Int32> = []
    for element in orders[key] {
      let value = names.elements[Int(element)]
      if !encountered.insert(element).inserted {
        report(.duplicateElement, [reader], "\(name) has \(value) twice")
      }
      guard let source = appender[AppendedListElement(key: key, element: element)] else {
        report(.phantomElement, [reader], "nobody appended \(value) to \(name)")
        continue
      }
      if transactions[source].outcome == .failed {
        report(
          .abortedRead, [source, reader],
          "T2 read \(value) in \(name), which T1 appended, but T1 failed")
      }
    }
  }

  private mutating func checkReads(of index: Int) {
    // Track the transaction's last read of each list, and its own appends so far.
    var lastRead: [Int: [Int32]] = [:]
    var ownAppends: [Int: [Int32]] = [:]
    for part in transactions[index].parts {
      switch part {
      case .append(let key, let element):
        ownAppends[key, default: []].append(element)
        lastRead[key]?.append(element)
      case .read(_, nil): break
      case .read(let key, let list?):
        let own = ownAppends[key] ?? []
        if let expected = lastRead[key] {
          if expected != list {
            report(.internalInconsistency, [index], "\(names.keys[key]) changed under T1")
          }
          continue
        }
        lastRead[key] = list
        guard list.suffix(own.count) == own[...] else {
          report(.internalInconsistency, [index], "T1 misses its own appends to \(names.keys[key])")
          continue
        }
        checkExternal(Array(list.dropLast(own.count)), list, of: key, by: index)
      }
    }
  }

  private mutating func checkExternal(
    _ external: [Int32], _ whole: [Int32], of key: Int, by index: Int
  ) {
    guard orders[key].starts(with: whole) else {
      report(
        .incompatibleOrder, [longestReader[key], index],
        "neither read of \(names.keys[key]) is the beginning of the other")
      return
    }
    externalReads.append(ObservedListPrefix(transaction: index, key: key, length: external.count))
    guard let last = external.last,
      let source = appender[AppendedListElement(key: key, element: last)], source != index,
      transactions[source].appends(to: key).last != last
    else { return }
    report(
      .intermediateRead, [source, index],
      "T2 read \(names.keys[key]) between two appends of T1")
  }
}
