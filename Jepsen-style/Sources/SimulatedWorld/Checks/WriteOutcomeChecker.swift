internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import PeerProtocol
internal import RaftTypes
internal import Replica

/// Checks that one process reports an unknown outcome only if the deadline has
/// passed, a snapshot was installed, or the process stops.
struct WriteOutcomeChecker {
  private struct Write {
    let command: Command
    let deadline: Instant
    /// False for a renewal, which is resent because it is safe to repeat.
    let mustBeKnown: Bool
    var hasMetSnapshot = false
  }

  private var writes: [UInt64: Write] = [:]
  /// For each command, the ID of its latest frame, if that was sent and has had no response.
  private var unanswered: [Command: UInt64] = [:]

  mutating func record(
    _ inputs: [ReplicaInput], at now: Instant, _ ledger: inout WriteLedger
  ) {
    for input in inputs {
      switch input {
      case .call(let call, let tag):
        guard let command = Command(of: call)?.asSubmitted else { continue }
        ledger.recordSubmission(command)
        // Operator requests share a tag, so their responses cannot be told apart.
        guard !OperatorMembershipRequest.isOperatorTag(tag) else { continue }
        writes[tag] = Write(
          command: command, deadline: now + .milliseconds(UInt64(call.timeoutMilliseconds)),
          mustBeKnown: !command.isRenewal)
      case .frame(let frame, _): if case .forwardReply(let reply) = frame { forget(reply) }
      case .unsent(.forward(let message), _): forget(message)
      case .linkLost(_, let loss): for case .forward(let message) in loss.unsent { forget(message) }
      case _: break
      }
    }
  }

  private mutating func forget(_ message: PeerRPCMessage) {
    if let index = unanswered.firstIndex(where: { $0.value == message.id }) {
      unanswered.remove(at: index)
    }
  }

  mutating func check(
    _ effects: ReplicaEffects, at now: Instant, _ ledger: inout WriteLedger,
    _ statistics: inout SimulationStatistics
  ) throws(SimulationViolation) {
    for case .installedSnapshot in effects.events {
      for tag in writes.keys { writes[tag]?.hasMetSnapshot = true }
    }
    for outbound in effects.frames { count(outbound.frame, &statistics) }
    for response in effects.responses {
      guard let write = writes.removeValue(forKey: response.tag) else { continue }
      let wasUnanswered = unanswered.removeValue(forKey: write.command) != nil
      guard case .failed(let error) = response.reply.body else {
        if wasUnanswered { statistics.situations.add(.writeWithoutResponse) }
        continue
      }
      if error.outcome == .notApplied { try ledger.recordRejection(write.command) }
      guard error.outcome == .unknown, write.mustBeKnown, now < write.deadline, !effects.stopped
      else { continue }
      if [.diskFull, .memoryFull].contains(error.code),
        write.command.key != nil || write.command.stamp != nil
      {
        statistics.exemptions.add(.retryAtFullLeader)
        continue
      }
      guard write.hasMetSnapshot else {
        throw SimulationViolation(
          "unknown outcome: \(response.reply.header.node) gives up on a write (\(error.message))")
      }
      statistics.exemptions.add(.outcomeHiddenBySnapshot)
    }
  }

  private mutating func count(_ frame: PeerFrame, _ statistics: inout SimulationStatistics) {
    guard case .forward(let message) = frame, let call = try? ClientCall(decoding: message.bytes),
      let command = Command(of: call), command.forwardedID != nil, !command.isRenewal
    else { return }
    if command.operation == .timePasses {
      statistics.situations.add(.barrier)
    } else if unanswered.updateValue(message.id, forKey: command.asSubmitted) != nil {
      statistics.situations.add(.writeResent)
    }
  }
}

extension Command {
  fileprivate init?(of call: ClientCall) {
    guard case .write(let bytes) = call.request else { return nil }
    try? self.init(decoding: bytes)
  }

  /// A lease renewal may be repeated without knowing the outcome of the first attempt.
  fileprivate var isRenewal: Bool { if case .lease(.renew) = operation { true } else { false } }
}
