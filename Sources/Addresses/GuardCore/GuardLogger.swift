import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

/// Collects the guard's log lines, which are written after the replies.
final class GuardLogger {
  private let kernel: any HostNetwork
  private var lines: [String] = []
  private var suppressedUntil = SortedMap<String, Instant>()

  init(_ kernel: any HostNetwork) { self.kernel = kernel }

  func write(_ line: String) { lines.append(line) }

  /// Logs a line at most once a minute, for what recurs with every retry.
  func writeOnce(_ line: String) {
    let now = kernel.now()
    if let until = suppressedUntil[line], now < until { return }
    if suppressedUntil.count >= Limits.suppressedLogLines { suppressedUntil = SortedMap() }
    suppressedUntil[line] = now + Limits.logRepeatInterval
    write(line)
  }

  /// Runs an operation whose failure is only logged, and returns whether it succeeded.
  @discardableResult
  func attempt(_ body: () throws(HostNetworkError) -> Void) -> Bool {
    do throws(HostNetworkError) { try body() } catch {
      if !error.isUnsupported { writeOnce(error.description) }
      return false
    }
    return true
  }

  func record(_ reply: GuardReply, on channel: GuardChannel) {
    var name: String { channel.logPrefix }
    switch reply {
    case .ready(let statuses):
      guard case .lifetimeOnly(let reason) = statuses.first?.tier else { return }
      writeOnce("no nftables fence, relying on address expiry only: \(reason)")
    case .unusable(let reason): writeOnce(name + reason)
    case .claimed(let term): write("\(name)holds the address in term \(term.number)")
    case .refused(let term, let rejection):
      writeOnce(
        "\(name)rejected kvnode's claim of the address in term \(term.number): \(rejection)")
    case .released(let term): write("\(name)released the address held in term \(term.number)")
    case .lost(let term, let loss):
      write("\(name)lost the address held in term \(term.number): \(loss)")
    case .conflict(let address, let host):
      writeOnce("address conflict: \(host) claims \(address); remove the address from that host")
    case .flowCopyProblem(let problem): if let problem { writeOnce(name + problem) }
    case .updated(let reason?): writeOnce("\(name)cannot change the group: \(reason)")
    case .updated(nil):
      write("\(name)now holds " + channel.addresses.map { "\($0)" }.joined(separator: ", "))
    case .pinned(_, let reason?): writeOnce("\(name)cannot change the pin: \(reason)")
    case .pinned(let record, nil): write(name + (record == nil ? "is not pinned" : "is pinned"))
    case .announced, .detected, .renewed, .condition, .backends, .flows, .draining, .path,
      .election:
      break
    }
  }

  func flush(to output: (GuardOutput) -> Void) {
    for line in lines { output(.log(line)) }
    lines = []
  }
}
