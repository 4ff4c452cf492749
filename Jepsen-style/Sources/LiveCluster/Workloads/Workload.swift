internal import Determinism
internal import Exemptions
internal import Properties

/// The operations that clients perform and the property that their history must satisfy.
protocol Workload: Sendable {
  var property: ConsistencyProperty { get }
  /// Performs and records one operation. Returns whether it got a response.
  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool
  /// Returns the reads that record the final state.
  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool]
  /// Violations that the workload detected itself, because the history checker cannot see them.
  var problems: [String] { get }
  var exemptions: LiveExemptionTally { get }
}

extension Workload {
  var problems: [String] { [] }
  var exemptions: LiveExemptionTally { LiveExemptionTally() }
}

/// The workloads that can be selected on the command line.
package enum WorkloadKind: String, CaseIterable, Sendable {
  case register, cas, txn, append, counter, watch, lock, lease

  func make() -> any Workload {
    switch self {
    case .register: RegisterWorkload()
    case .cas: CompareAndSetWorkload()
    case .txn: TransactionWorkload()
    case .append: AppendWorkload()
    case .counter: CounterWorkload()
    case .watch: WatchWorkload()
    case .lock: LockWorkload()
    case .lease: LeaseWorkload()
    }
  }
}
