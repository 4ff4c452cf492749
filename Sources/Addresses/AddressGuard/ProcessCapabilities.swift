import CProcess
import Glibc

enum ProcessCapabilities {
  /// The values of CAP_NET_ADMIN and CAP_NET_RAW in linux/capability.h.
  private static let netAdmin: UInt64 = 12
  private static let netRaw: UInt64 = 13
  private static let needed: UInt64 = 1 << netAdmin | 1 << netRaw

  /// Permanently drops all capabilities except CAP_NET_ADMIN and CAP_NET_RAW.
  static func dropAllExceptNetwork() throws(SystemError) {
    var held: UInt64 = 0
    let code = process_read_capabilities(&held)
    guard code == 0 else { throw SystemError("capget", code: code) }
    for (bit, name) in [(netAdmin, "CAP_NET_ADMIN"), (netRaw, "CAP_NET_RAW")]
    where held >> bit & 1 == 0 {
      throw SystemError(
        message:
          "capability \(name) is missing; start vipguard as root or through its systemd unit")
    }
    for code in [process_keep_capabilities(needed), process_forbid_privileges()] where code != 0 {
      throw SystemError("cannot drop privileges", code: code)
    }
  }
}
