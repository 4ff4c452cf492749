public import Determinism
internal import Faults

/// The parts of a simulation to omit when minimizing a failure. A reduced run is still
/// deterministic and can be replayed from the command line.
public struct SimulationReduction: Hashable, Sendable, Codable {
  /// A network or clock fault that applies throughout a run.
  public enum BackgroundFault: String, CaseIterable, Sendable, Codable {
    case delays, losses, copies, reordering, drift
  }

  /// The faults to skip, as ascending ranges of 1-based sequence numbers.
  public var without: [ClosedRange<Int>] = []
  /// The time at which faults and clients stop and the liveness phase begins.
  public var until: TimeSpan? {
    get { untilNanoseconds.map { TimeSpan(nanoseconds: $0) } }
    set { untilNanoseconds = newValue?.nanoseconds }
  }
  private var untilNanoseconds: UInt64?
  /// The maximum number of clients. `operations` limits their total operation count.
  public var clients: Int?
  public var operations: Int?
  /// The background faults to disable.
  public var tame: [BackgroundFault] = []

  public init() {}

  /// Replaces the set of skipped faults.
  public mutating func omit(_ numbers: [Int]) {
    without = []
    for number in numbers.sorted() {
      if let last = without.last, last.upperBound + 1 == number {
        without[without.count - 1] = last.lowerBound...number
      } else {
        without.append(number...number)
      }
    }
  }

  func omits(_ number: Int) -> Bool { without.contains { $0.contains(number) } }

  /// The `faultlab replay` arguments that reproduce this reduction. Empty if nothing is omitted.
  public var arguments: [String] {
    var result: [String] = []
    if !without.isEmpty { result += ["--without", Self.text(without)] }
    if let until { result += ["--until", "\(until.milliseconds)ms"] }
    if let clients { result += ["--clients", "\(clients)"] }
    if let operations { result += ["--operations", "\(operations)"] }
    if !tame.isEmpty { result += ["--tame", tame.map(\.rawValue).joined(separator: ",")] }
    return result
  }

  /// Formats ranges as in `3,7-19`.
  static func text(_ ranges: [ClosedRange<Int>]) -> String {
    ranges.map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)" }
      .joined(separator: ",")
  }

  /// Parses ranges such as `3,7-19`. Returns nil if the text is malformed.
  public static func ranges(_ text: String) -> [ClosedRange<Int>]? {
    var ranges: [ClosedRange<Int>] = []
    for part in text.split(separator: ",") {
      let ends = part.split(separator: "-", omittingEmptySubsequences: false).map { Int($0) }
      guard let first = ends.first ?? nil, let last = ends.last ?? nil, ends.count <= 2,
        first <= last
      else { return nil }
      ranges.append(first...last)
    }
    return ranges
  }

  func apply(to parameters: inout SwarmConfiguration) {
    if let until { parameters.safety = min(parameters.safety, until) }
    if let clients { parameters.clients = min(parameters.clients, clients) }
    for fault in tame {
      switch fault {
      case .delays:
        parameters.minDelay = .microseconds(100)
        parameters.delayMean = .microseconds(200)
      case .losses: parameters.lossPerMille = 0
      case .copies: parameters.copyPerMille = 0
      case .reordering: parameters.reorders = false
      case .drift: parameters.maxDrift = 0
      }
    }
  }
}
