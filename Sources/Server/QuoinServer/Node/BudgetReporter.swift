import BinaryCodec
import ClientConnections
import ClientProtocol
import Determinism
import KeyValueStore
import NIOCore
import NodeRuntime

/// Reports exhausted budgets and quotas, and who has used them up. Confined to the replica thread.
final class BudgetReporter {
  /// How long a budget counts as exhausted after a rejection, and how often the largest prefix is
  /// looked up at the memory limit. In calls of `update`, which are a second apart.
  private static let period = 30
  private static let quotaWarning = 0.9

  private let accounts: ClientAccounts
  private let scans: KVStoreBackgroundThreads
  private let loop: any EventLoop
  private var seconds = 0
  private var exhausted: [ClientResource: (user: ClientUsage.ID, until: Int)] = [:]
  private var largest: StorageUsage.Prefix?
  /// Nil while a scan is running.
  private var nextScan: Int? = 0
  private(set) var conditions: [NodeCondition] = []

  init(_ accounts: ClientAccounts, scans: KVStoreBackgroundThreads, on loop: any EventLoop) {
    (self.accounts, self.scans, self.loop) = (accounts, scans, loop)
  }

  func update(_ store: Store, isMemoryLow: Bool, isLeader: Bool) {
    seconds += 1
    if seconds % Self.period == 0 { accounts.beginPeriod() }
    for (resource, user) in accounts.takeExhausted() {
      exhausted[resource] = (user, seconds + Self.period)
    }
    conditions = ClientResource.allCases.compactMap { resource in
      guard let (user, until) = exhausted[resource], seconds < until else { return nil }
      let message = "rejects requests at its limit on \(resource.rawValue); \(user) has the most"
      return NodeCondition(.budgetExhausted, message)
    }
    if isMemoryLow { findLargestPrefix(in: store) } else { largest = nil }
    if let largest {
      let message = """
        is at its memory.limit; the largest prefix is \(largest.prefix.quotedPrefix), with \
        \(largest.bytes >> 20) MiB of keys and \(largest.historyBytes >> 20) MiB of history
        """
      conditions.append(NodeCondition(.budgetExhausted, message))
    }
    // Quotas are the same on every node, so one reports them.
    let full = isLeader ? store.quotas.filter { $0.fraction >= Self.quotaWarning } : []
    guard let fullest = full.max(by: { $0.fraction < $1.fraction }) else { return }
    let (prefix, percent) = (fullest.quota.prefix.quotedPrefix, Int(fullest.fraction * 100))
    let message = "reports that \(prefix) is at \(percent) % of its quota"
    let others = full.count > 1 ? ", and \(full.count - 1) more at 90 % or above" : ""
    conditions.append(NodeCondition(.quotaReached, message + others))
  }

  private func findLargestPrefix(in store: Store) {
    guard let due = nextScan, seconds >= due else { return }
    nextScan = nil
    UsageScan(store.view(), prefix: []).run(limit: 1, on: offload) { [weak self] usage in
      guard let self else { return }
      (largest, nextScan) = (usage.prefixes.first, seconds + Self.period)
    }
  }

  private func offload(
    _ work: @escaping @Sendable () -> UsageScan.Step,
    _ completion: @escaping (UsageScan.Step) -> Void
  ) {
    let waiting = NIOLoopBoundBox(Optional(completion), eventLoop: loop)
    scans.run { [loop] in
      let step = work()
      loop.execute { waiting.value.take()?(step) }
    }
  }
}

extension UsageScan {
  typealias Step = (scan: UsageScan, result: StorageUsage?)

  /// Runs one step at a time through `offload`, so that other reads run in between.
  func run(
    limit: Int,
    on offload: @escaping (@escaping @Sendable () -> Step, @escaping (Step) -> Void) -> Void,
    _ completion: @escaping (StorageUsage) -> Void
  ) {
    let work: @Sendable () -> Step = {
      var scan = self
      let result = scan.step(limit: limit)
      return (scan, result)
    }
    offload(work) { scan, result in
      if let result { completion(result) } else { scan.run(limit: limit, on: offload, completion) }
    }
  }
}
