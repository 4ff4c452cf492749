internal import BinaryCodec
internal import ClientProtocol
internal import PeerProtocol
internal import RaftTypes
internal import Replica

/// Checks that a leader at its memory limit appends only those puts that it received below the
/// limit. No time bounds their delay: a leadership transfer holds accepted writes, and the process
/// can be suspended meanwhile.
struct MemoryLimitChecker {
  private(set) var isAtLimit = false
  // Requests received below the limit. They stay encoded, because few runs look at them.
  private var commands: [Bytes] = []
  private var forwardedCalls: [Bytes] = []

  mutating func record(_ inputs: [ReplicaInput]) {
    for input in inputs {
      switch input {
      case .memoryLow(let isLow): isAtLimit = isLow
      case .call(let call, _) where !isAtLimit:
        if case .write(let command) = call.request { commands.append(command) }
      case .frame(.forward(let message), _) where !isAtLimit: forwardedCalls.append(message.bytes)
      case _: break
      }
    }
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
