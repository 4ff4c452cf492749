internal import BinaryCodec
internal import ClientProtocol
internal import PeerProtocol
internal import RaftTypes
internal import Replica

/// Checks that a leader at its memory limit appends only those puts that it received below the
/// limit. No time bounds their delay: a leadership transfer holds accepted writes, and the process
/// can be suspended meanwhile. With a reserve, each user gets a few more.
struct MemoryLimitChecker {
  /// A user's share, an eighth, ends with the fourth small write.
  static let reserve = 8 * 4 * 256

  private(set) var isAtLimit = false
  /// The writes by user since the limit was reached, and the requests received since then.
  private var reserveWrites: [String?: Int] = [:]
  private var inputsAtLimit: [ReplicaInput] = []
  // Requests received below the limit. They stay encoded, because few runs look at them.
  private var commands: [Bytes] = []
  private var forwardedCalls: [Bytes] = []

  mutating func record(_ inputs: [ReplicaInput]) {
    for input in inputs {
      switch input {
      case .memoryLow(let isLow):
        isAtLimit = isLow
        guard !isLow else { break }
        // What the reserve has accepted may be appended only at the next limit.
        reserveWrites = [:]
        record(exchange(&inputsAtLimit, with: []))
      case .call where isAtLimit, .frame(.forward, _) where isAtLimit: inputsAtLimit.append(input)
      case .call(let call, _) where !isAtLimit:
        if case .write(let command) = call.request { commands.append(command) }
      case .frame(.forward(let message), _) where !isAtLimit: forwardedCalls.append(message.bytes)
      case _: break
      }
    }
  }

  /// Returns whether the command's user had any of its share left.
  mutating func spendReserve(on command: Bytes) -> Bool {
    let user = (try? Command(decoding: command))?.caller?.name
    reserveWrites[user, default: 0] += 1
    return reserveWrites[user, default: 0] <= 4
  }

  func wasReceivedBelowLimit(_ command: Bytes) -> Bool {
    let submitted = try? Command(decoding: command).asSubmitted
    let forwarded = forwardedCalls.compactMap { call -> Bytes? in
      if case .write(let command)? = try? ClientCall(decoding: call).request {
        command
      } else {
        nil
      }
    }
    return (commands + forwarded).contains { (try? Command(decoding: $0).asSubmitted) == submitted }
  }
}
