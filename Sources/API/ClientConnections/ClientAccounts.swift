package import ClientProtocol
internal import NIOCore
internal import Synchronization

/// A node's client accounts, and the budgets that its APIs share.
package final class ClientAccounts: Sendable {
  private struct Table {
    var accounts: [ClientUsage.ID: ClientAccount] = [:]
    var purgeThreshold = Limits.accounts
  }

  package static let defaultWatches = Limits.watches
  package static let defaultStreams = Limits.streams

  package let watches: FairBudget
  package let streams: FairBudget
  private let table = Mutex(Table())
  private let nextLogLine = Mutex(NIODeadline.distantPast)
  private let log: @Sendable (String) -> Void

  /// - Parameter log: Receives the lines about slow and rejected requests, on any thread.
  package init(
    watches: Int = defaultWatches, streams: Int = defaultStreams,
    log: @escaping @Sendable (String) -> Void = { _ in }
  ) {
    self.watches = FairBudget(.watches, FairShare(limit: watches))
    self.streams = FairBudget(.streams, FairShare(limit: streams))
    self.log = log
  }

  package subscript(id: ClientUsage.ID) -> ClientAccount {
    table.withLock { table in
      if let account = table.accounts[id] { return account }
      if table.accounts.count >= table.purgeThreshold { Self.purge(&table) }
      let account = ClientAccount(id, watches: watches)
      table.accounts[id] = account
      return account
    }
  }

  package subscript(address address: String?) -> ClientAccount {
    self[.address(address ?? "unknown")]
  }

  /// Drops the accounts that only the table refers to. They hold no resources, because every owner
  /// of a resource keeps a reference to its account.
  private static func purge(_ table: inout Table) {
    for id in Array(table.accounts.keys) {
      guard var account = table.accounts.removeValue(forKey: id) else { continue }
      if !isKnownUniquelyReferenced(&account) { table.accounts[id] = account }
    }
    table.purgeThreshold = max(Limits.accounts, 2 * table.accounts.count)
  }

  private var all: [ClientAccount] { table.withLock { Array($0.accounts.values) } }

  /// Largest first.
  package var usage: [ClientUsage] { all.map(\.usage).sorted(by: ClientUsage.isLarger) }

  /// Called every 30 seconds, to age the recent counts.
  package func beginPeriod() {
    for account in all { account.periodStarts.withLock { $0 = ($0.current, account.counts) } }
  }

  /// Returns the resources that were denied since the last call.
  package func takeDeniedResources() -> [ClientResource] {
    let denied = all.compactMap { account in account.denied.withLock { $0.take() } }
    return ClientResource.allCases.filter(denied.contains)
  }

  /// Logs a line about `account`, unless another one was logged too recently.
  func log(about account: ClientAccount, _ line: @autoclosure () -> String) {
    let now = NIODeadline.now()
    let isDue = account.nextLogLine.withLock { own in
      guard now >= own else { return false }
      let isDue = nextLogLine.withLock { any in
        guard now >= any else { return false }
        any = now + Limits.logInterval
        return true
      }
      if isDue { own = now + Limits.accountLogInterval }
      return isDue
    }
    if isDue { log(line()) }
  }
}
