package import ClientConnections
internal import ClientProtocol

/// The budgets that the `EtcdServer`s of one node share, so that its limits do not depend on the
/// number of I/O threads.
package final class EtcdServerGroup: Sendable {
  let accounts: ClientAccounts
  /// The buffered bytes of requests that are incomplete or wait to run.
  let partialRequestBytes: FairBudget
  /// The unsent response bytes of all connections.
  let unsentBytes: FairBudget
  /// The calls that await a reply from the replica. It limits only the JSON gateway.
  let pendingCalls = FairBudget(.requests, FairShare(limit: Limits.inFlight))
  let calls: SemaphoreCapacity
  let responses = ResponseBudget(limit: 0)
  let events = ResponseBudget(limit: 0)

  /// - Parameter memoryShare: The fraction of the default budgets that the node's memory allows.
  package init(accounts: ClientAccounts = ClientAccounts(), memoryShare: Double = 1) {
    self.accounts = accounts
    partialRequestBytes = FairBudget(.requestBytes, FairShare(limit: 0))
    unsentBytes = FairBudget(.responseBytes, FairShare(limit: 0))
    calls = SemaphoreCapacity(0)
    resize(memoryShare: memoryShare)
  }

  package func resize(memoryShare: Double) {
    func scaled(_ bytes: Int, atLeast minimum: Int = Limits.minBudgetBytes) -> Int {
      max(minimum, Int(Double(bytes) * memoryShare))
    }
    let partial = scaled(Limits.partialRequestBytes, atLeast: Limits.minPartialRequestBytes)
    partialRequestBytes.resize(to: FairShare(limit: partial))
    unsentBytes.resize(to: FairShare(limit: scaled(Limits.nodeUnsentBytes)))
    calls.resize(to: scaled(Limits.runningBytes))
    responses.resize(to: scaled(Limits.nodeResponseBytes))
    events.resize(to: scaled(Limits.nodeEventBytes))
  }
}
