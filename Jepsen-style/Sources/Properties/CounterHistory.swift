internal import Histories

/// The operations on one counter, in the order of their events.
struct CounterHistory {
  // The start or end of a counter operation.
  private enum TimelineEvent {
    case addBegan(Int64)
    case addEnded(Int64)
    case readBegan(Int)
    case readEnded(Int)
  }

  // Sums of the additions, split by sign and by whether they definitely took effect.
  private struct CounterDeltaSums {
    var definiteIncrease: Int64 = 0
    var possibleIncrease: Int64 = 0
    var definiteDecrease: Int64 = 0
    var possibleDecrease: Int64 = 0
  }

  private let key: HistoryValue?
  private let operations: [HistoryOperation]
  private var timeline: [(event: Int, moment: TimelineEvent)] = []
  private var values: [Int: Int64] = [:]
  private var onlyGrows = true

  init(key: HistoryValue?, _ operations: [HistoryOperation]) throws(PropertyError) {
    self.key = key
    self.operations = operations
    for (index, operation) in operations.enumerated() {
      switch operation.function {
      case "add":
        guard let amount = operation.argument.integer else {
          throw .unsuitable(operation, reason: "add takes a whole number")
        }
        guard operation.outcome != .failed else { continue }
        onlyGrows = onlyGrows && amount >= 0
        timeline.append((operation.invoked, .addBegan(amount)))
        if let completed = operation.completed { timeline.append((completed, .addEnded(amount))) }
      case "read":
        guard operation.outcome == .ok, let completed = operation.completed else { continue }
        guard let value = operation.result == .null ? 0 : operation.result.integer else {
          throw .unsuitable(operation, reason: "a read of a counter returns a whole number")
        }
        values[index] = value
        timeline.append((operation.invoked, .readBegan(index)))
        timeline.append((completed, .readEnded(index)))
      default: throw .unsuitable(operation, reason: "a counter knows add and read")
      }
    }
    timeline.sort { $0.event < $1.event }
  }

  func violation() throws(CounterOverflowError) -> PropertyViolation? {
    var now = CounterDeltaSums()
    var atBegin: [Int: CounterDeltaSums] = [:]
    var highest: (value: Int64, read: Int)?
    var highestAtBegin: [Int: (value: Int64, read: Int)] = [:]
    for (_, entry) in timeline {
      switch entry {
      case .addBegan(let amount) where amount > 0: try Self.add(amount, to: &now.possibleIncrease)
      case .addBegan(let amount): try Self.add(amount, to: &now.possibleDecrease)
      case .addEnded(let amount) where amount > 0: try Self.add(amount, to: &now.definiteIncrease)
      case .addEnded(let amount): try Self.add(amount, to: &now.definiteDecrease)
      case .readBegan(let read):
        atBegin[read] = now
        if onlyGrows { highestAtBegin[read] = highest }
      case .readEnded(let read):
        guard let value = values[read], let begin = atBegin[read] else { continue }
        var lowerBound = begin.definiteIncrease
        var upperBound = now.possibleIncrease
        try Self.add(now.possibleDecrease, to: &lowerBound)
        try Self.add(begin.definiteDecrease, to: &upperBound)
        if value < lowerBound || value > upperBound {
          return PropertyViolation(
            key: key,
            reason: "a read returned \(value), which is not in \(lowerBound)…\(upperBound)",
            operations: [operations[read]])
        }
        if let earlier = highestAtBegin[read], value < earlier.value {
          return PropertyViolation(
            key: key, reason: "a read fell from \(earlier.value) to \(value)",
            operations: [operations[earlier.read], operations[read]])
        }
        if value > highest?.value ?? .min { highest = (value, read) }
      }
    }
    return nil
  }

  private static func add(_ amount: Int64, to sum: inout Int64) throws(CounterOverflowError) {
    let (result, overflowed) = sum.addingReportingOverflow(amount)
    if overflowed { throw CounterOverflowError() }
    sum = result
  }
}

/// The sum of the additions overflowed 64 bits, so the check is undecided.
struct CounterOverflowError: Error {}
