import ClientConnections
import ClientProtocol
import KeyValueStore

/// Reports exhausted budgets and quotas. Confined to the replica thread.
///
/// Every user can read the status, so it names no user and no prefix. The remedies point to
/// `kvctl usage` and `kvctl quota ls`, which check permissions.
final class BudgetReporter {
  /// How long a budget counts as exhausted after a rejection, in calls of `update`, which are a
  /// second apart.
  private static let period = 30
  private static let quotaWarning = 0.9

  private let accounts: ClientAccounts
  private var seconds = 0
  private var exhaustedUntil: [ClientResource: Int] = [:]
  private(set) var conditions: [NodeCondition] = []

  init(_ accounts: ClientAccounts) { self.accounts = accounts }

  func update(_ store: Store, isMemoryLow: Bool, isLeader: Bool) {
    seconds += 1
    if seconds % Self.period == 0 { accounts.beginPeriod() }
    for resource in accounts.takeDeniedResources() {
      exhaustedUntil[resource] = seconds + Self.period
    }
    conditions = ClientResource.allCases.filter { seconds < exhaustedUntil[$0] ?? 0 }.map {
      NodeCondition(.budgetExhausted, "rejects requests at its limit on \($0.rawValue)")
    }
    if isMemoryLow { conditions.append(NodeCondition(.budgetExhausted, "is at its memory.limit")) }
    // Quotas are the same on every node, so one reports them.
    let full = isLeader ? store.quotas.count { $0.fraction >= Self.quotaWarning } : 0
    guard full > 0 else { return }
    let subject = full == 1 ? "a quota is" : "\(full) quotas are"
    conditions.append(NodeCondition(.quotaReached, "reports that \(subject) at least 90 % used"))
  }
}
