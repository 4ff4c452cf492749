import Determinism
import Glibc
import NetworkTypes
internal import ProcessSupport

/// Sends the frames of `PacketRenewal` and confirms their effect. After repeated failures, it makes
/// renewals use nftables transactions for a while.
final class RenewalSender {
  private let socket = Result { () throws(NetworkError) in try PacketSocket(.v4) }
  private var failures = 0
  private var retryAt = Instant(nanoseconds: 0)
  /// A warning that says why renewals fall back to transactions, or nil if frames work.
  private(set) var problem: String?

  func isAvailable(at now: Instant) -> Bool { now >= retryAt }

  /// Returns whether each table's set has the receipt. If not, the frames may still take effect.
  func send(
    _ frames: [[UInt8]], receipt: [UInt8], in set: String, of tables: [NFTable],
    by netlink: NetlinkSocket
  ) -> Bool {
    var failure = "frames on lo do not reach the fence"
    do throws(NetworkError) {
      // The loopback interface has the index 1 in every network namespace.
      for frame in frames { try socket.get().send(frame, on: 1, "send on lo") }
      var missing = tables[...]
      // The kernel normally handles a frame before sendto(2) returns, but defers it under load.
      for attempt in 0..<Limits.receiptAttempts where !missing.isEmpty {
        if attempt > 0 { usleep(Limits.receiptMicroseconds) }
        while try missing.first?.contains(receipt, in: set, by: netlink) == true {
          missing.removeFirst()
        }
      }
      if missing.isEmpty {
        (failures, problem) = (0, nil)
        return true
      }
    } catch {
      failure = error.description
    }
    failures += 1
    if failures >= Limits.renewalFailures { pause(because: failure) }
    return false
  }

  func pause(because reason: String) {
    retryAt = BootClock.now() + Limits.renewalPause
    problem =
      "renews its fences by nftables transactions (\(reason)), which can keep iptables from "
      + "reading a large ruleset"
  }
}
