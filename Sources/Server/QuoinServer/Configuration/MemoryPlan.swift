import ClientConnections
import Glibc
import HTTPAPI
import RaftCore
import Replica

/// Divides a node's memory. The data may take `limit`, and the budgets for requests, responses and
/// the log share the rest.
struct MemoryPlan: Equatable, Sendable {
  /// The machine's memory or the cgroup's hard limit, at which the kernel kills the node.
  let total: UInt64
  /// What the node can use without being throttled.
  private let usable: UInt64
  /// `memory.limit`, in bytes.
  let limit: UInt64
  /// The fraction of the default budgets that fits beside the data.
  let share: Double
  private let headroom: Int

  /// The limit used if `memory.limit` is not set.
  private static let defaultLimit = MemoryLimit.percent(75)
  /// The sum of the default budgets and their reserves.
  private static let fullHeadroom = 2 << 30
  /// While the data leaves room, connections and watches may each take about half of the memory.
  private static let (connectionBytes, watchBytes) = (64 << 10, 8 << 10)
  /// An upper bound on the pages of kvnode and its libraries that a node uses.
  private static let codeBytes: UInt64 = 48 << 20

  /// Reads the limits that apply now.
  init(_ configured: MemoryLimit?, in cgroup: CgroupLimits = CgroupLimits()) {
    self.init(configured, total: MemoryUsage.total(in: cgroup), high: cgroup.memoryHigh)
  }

  /// Nil if a limit may exist but cannot be read, as when file descriptors have run out.
  static func ifReadable(
    _ configured: MemoryLimit?, with read: @escaping (String) -> String? = KernelFile.read
  ) -> MemoryPlan? {
    var isComplete = true
    let cgroup = CgroupLimits { path in
      errno = 0
      let text = read(path)
      if text == nil, [EMFILE, ENFILE, ENOMEM].contains(errno) { isComplete = false }
      return text
    }
    let plan = MemoryPlan(configured, in: cgroup)
    return isComplete ? plan : nil
  }

  init(_ configured: MemoryLimit?, total: UInt64, high: UInt64? = nil) {
    (self.total, usable) = (total, min(total, high ?? .max))
    let wanted = (configured ?? Self.defaultLimit).bytes(of: usable)
    // A size that the node can never reach would not protect it.
    limit = wanted > usable ? Self.defaultLimit.bytes(of: usable) : wanted
    headroom = Int(clamping: max(usable - limit, usable / 8))
    share = min(1, Double(headroom) / Double(Self.fullHeadroom))
  }

  func scaled(_ amount: Int, atLeast minimum: Int = 0) -> Int {
    min(amount, max(minimum, Int(Double(amount) * share)))
  }

  /// The use at which loading a snapshot is abandoned, before the OOM killer acts.
  var loadingLimit: UInt64 { total / 10 * 9 }

  /// Whether the code can stay locked in memory beside `used` bytes. In a full cgroup, the kernel
  /// would otherwise evict it again and again instead of killing a hook, and the node would stall.
  /// Without that room, locked pages would get the node itself killed.
  func hasRoomForCode(beside used: UInt64) -> Bool { used + Self.codeBytes < usable / 10 * 9 }

  /// Why a node with this much data cannot run here.
  func shortage(for data: UInt64) -> String {
    """
    the data does not fit into this node's memory: it takes about \(data >> 20) MiB, and the \
    machine or container has \(total >> 20) MiB. Give the node at least \((data / 3 * 4) >> 20) MiB
    """
  }

  var watches: Int { min(ClientAccounts.defaultWatches, Int(clamping: usable) / Self.watchBytes) }
  var streams: Int { min(ClientAccounts.defaultStreams, Int(clamping: usable) / Self.watchBytes) }

  /// - Parameter descriptors: The file descriptors for client connections.
  func httpLimits(descriptors: Int) -> HTTPAPI.Limits {
    var limits = HTTPAPI.Limits()
    let divisor = HTTPAPI.Limits.lightUserDivisor
    limits.connections = min(
      limits.connections, Int(clamping: usable) / Self.connectionBytes,
      descriptors * divisor / (divisor + 1))
    limits.inFlightBytes = scaled(limits.inFlightBytes, atLeast: 2 * limits.bodyBytes)
    // Leave room for at least the largest response page, encoded in Base64.
    limits.totalUnsentBytes = scaled(limits.totalUnsentBytes, atLeast: 2 * Int(limits.maxPageBytes))
    return limits
  }

  /// The size of the log entries that stay in memory.
  var logBytes: Int { scaled(RaftCore.Limits().bodyBytes, atLeast: 4 << 20) }

  func apply(to settings: inout ReplicaSettings) {
    var log = settings.consensus.limits
    log.uncommittedBytes = scaled(log.uncommittedBytes, atLeast: 16 << 20)
    log.smallProposalReserveBytes = log.uncommittedBytes / 4
    log.bodyBytes = min(log.bodyBytes, logBytes)
    settings.consensus = settings.consensus.with(log)
    settings.limits.memoryReserve = min(64 << 20, headroom / 8)
    settings.limits.scanReserve = settings.limits.scans / 4
    // The APIs limit watches and calls fairly per user, so the replica's limits must be higher.
    settings.limits.watches *= 2
    settings.limits.calls *= 4
  }
}
