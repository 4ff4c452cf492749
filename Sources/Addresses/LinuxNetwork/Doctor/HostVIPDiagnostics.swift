import Determinism
import Glibc
package import NetworkTypes

/// Diagnoses whether this host can serve a virtual IP (VIP). The only side effect is that nftables
/// rules are temporarily installed for an unused address.
package struct HostVIPDiagnostics: Hashable, Sendable {
  /// The kernel mechanism that ends a lease if all Quoin processes are dead.
  package enum FencingSupport: Hashable, Sendable {
    /// When the lease ends, nftables rules block the address's incoming and outgoing traffic, with
    /// millisecond precision.
    case fenceAndLifetime
    /// No nftables rules enforce the lease. The kernel only removes the address when its lifetime,
    /// counted in whole seconds, ends.
    case lifetimeOnly
    /// The process lacks the capabilities for the test; run it as root.
    case unknown
    /// This host cannot serve the virtual IP at all.
    case none
  }

  package struct CheckResult: Hashable, Sendable {
    package enum Severity: Hashable, Sendable {
      case good
      /// The VIP works, with the caveat in the message.
      case warning
      /// This host cannot serve the virtual IP until the reported problem is fixed.
      case fatal
      /// The check could not run.
      case unknown
    }

    package let subject: String
    package let severity: Severity
    /// What was found and, if something is wrong, what to do.
    package let message: String
  }

  package let tier: FencingSupport
  package let results: [CheckResult]

  /// Runs all checks. A complete report requires root.
  package init(for address: IPAddress, on interface: String) {
    let fenceCheck = FenceSupportCheck.run()
    var results = [Self.kernel(), Self.capabilities(), fenceCheck.finding, Self.connectionReset()]
    results += Self.link(interface) + Self.settings(for: address, on: interface)
    results.append(Self.presence(of: address))
    results.append(Self.manager(of: interface))
    self.results = results
    let hasFatalResult = results.contains { $0.severity == .fatal }
    tier = hasFatalResult ? .none : fenceCheck.tier
  }

  private static func kernel() -> CheckResult {
    var name = utsname()
    guard uname(&name) == 0 else {
      return .init(subject: "kernel", severity: .unknown, message: "uname(2) failed")
    }
    let release = withUnsafeBytes(of: &name.release) {
      String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
    }
    return .init(subject: "kernel", severity: .good, message: "Linux \(release)")
  }

  private static func capabilities() -> CheckResult {
    // The `CapEff` line is a hexadecimal bit mask of the effective capabilities (proc(5)).
    // CAP_NET_ADMIN is bit 12 and CAP_NET_RAW is bit 13 (linux/capability.h).
    let line = SystemFileReader.read("/proc/self/status")?.split(separator: "\n")
      .first { $0.hasPrefix("CapEff:") }
    let mask = line.flatMap { line in
      line.split(whereSeparator: \.isWhitespace).last.flatMap { UInt64($0, radix: 16) }
    }
    guard let mask else {
      return .init(subject: "capabilities", severity: .unknown, message: "/proc is not mounted")
    }
    let missing = [(12, "CAP_NET_ADMIN"), (13, "CAP_NET_RAW")]
      .filter { mask & 1 << $0.0 == 0 }.map(\.1)
    return missing.isEmpty
      ? .init(subject: "capabilities", severity: .good, message: "CAP_NET_ADMIN and CAP_NET_RAW")
      : .init(
        subject: "capabilities", severity: .unknown,
        message:
          "this process lacks \(missing.joined(separator: " and ")); run as root for a full "
          + "report (vipguard needs CAP_NET_ADMIN and CAP_NET_RAW)"
      )
  }

  /// Tests for SOCK_DESTROY support by destroying a socket that cannot exist.
  private static func connectionReset() -> CheckResult {
    let subject = "connection reset"
    do throws(NetworkError) {
      let socket = try NetlinkSocket(.socketDiagnostics)
      try socket.request([SocketDiagnostics.destroySupportProbe()], "reset connections")
    } catch {
      switch error {
      case .refused(_, ENOENT):
        return .init(subject: subject, severity: .good, message: "supported (INET_DIAG_DESTROY)")
      case .unsupported:
        return .init(
          subject: subject, severity: .warning,
          message: "the kernel was built without INET_DIAG_DESTROY: when the address moves, only "
            + "kvnode's own sockets are reset")
      case _: break
      }
    }
    return .init(subject: subject, severity: .unknown, message: "not tested: run as root")
  }

  private static func link(_ name: String) -> [CheckResult] {
    do throws(NetworkError) {
      let interface = try NetworkInterface.named(name)
      let address = "Ethernet \(interface.hardwareAddress)"
      if !interface.isUp {
        return [
          .init(
            subject: name, severity: .warning,
            message: "\(address), but the link is down; enable it with ip link set INTERFACE up")
        ]
      }
      return [
        .init(
          subject: name, severity: interface.hasCarrier ? .good : .warning,
          message: interface.hasCarrier
            ? address : "\(address), but the link has no carrier; check the cable and switch port")
      ]
    } catch .noSuchInterface {
      return [.init(subject: name, severity: .fatal, message: "no such interface: see ip link")]
    } catch .notEthernet {
      return [
        .init(
          subject: name, severity: .fatal,
          message: "not Ethernet: the VIP cannot be announced on this interface")
      ]
    } catch {
      return [.init(subject: name, severity: .unknown, message: "cannot be inspected: \(error)")]
    }
  }

  private static func presence(of address: IPAddress) -> CheckResult {
    let subject = "\(address)"
    do throws(NetworkError) {
      let entries = try ConfiguredAddress.all(of: address, by: NetlinkSocket(.route))
      guard let entry = entries.first else {
        return .init(
          subject: subject, severity: .good, message: "not currently assigned to this host")
      }
      return entry.isOurs
        ? .init(subject: subject, severity: .good, message: "held by Quoin on this host")
        : .init(
          subject: subject, severity: .fatal,
          message: "configured on interface \(entry.interface) outside Quoin: remove it there")
    } catch {
      return .init(subject: subject, severity: .unknown, message: "addresses cannot be listed")
    }
  }
}
