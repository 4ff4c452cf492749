import AddressGuard
import Glibc
import GuardCore
import LinuxNetwork
import NetworkTypes

/// The parsed command-line arguments of vipguard.
struct CommandLineOptions: Equatable {
  enum RunMode: Equatable {
    case serve(socket: String, GuardSettings)
    /// Remove the listed IP addresses left behind by an earlier vipguard process, then exit. An
    /// empty list removes all of them.
    case clean([IPAddress])
    /// Remove the pins of the listed service addresses, or all pins if nil, then exit.
    case unpin([IPAddress]?, socket: String)
    /// Run the named systemd unit for as long as kvnode keeps renewing the lease for it. The
    /// renewals arrive on standard input.
    case hold(String)
    case filterRouting(RoutingFilter)
    case help, version
  }

  let mode: RunMode

  init(_ arguments: [String]) throws(SystemError) {
    var socket: String?
    var user: uid_t?
    // `--negative-control` is for tests, and deliberately missing from the usage text.
    var settings = GuardSettings(enforcesLeases: !arguments.contains("--negative-control"))
    var wantsClean = false
    var addresses: [IPAddress] = []
    var rest = arguments.dropFirst().filter { $0 != "--negative-control" }[...]
    while let argument = rest.popFirst() {
      switch argument {
      case "--help", "-h":
        mode = .help
        return
      case "--version":
        mode = .version
        return
      case "--hold":
        mode = .hold(try Self.value(of: argument, in: &rest))
        return
      case RoutingFilter.flag:
        guard let filter = RoutingFilter(arguments: Array(rest)) else {
          throw SystemError(message: "\(argument) takes ipv4, ipv6 or ipv4,ipv6, then interfaces")
        }
        mode = .filterRouting(filter)
        return
      case "--unpin":
        mode = try Self.unpin(rest, socket: socket)
        return
      case "--clean": wantsClean = true
      case "--socket": socket = try Self.value(of: argument, in: &rest)
      case "--uid":
        let text = try Self.value(of: argument, in: &rest)
        guard let number = Self.user(text) else {
          throw SystemError(message: "--uid \(text): no such user, see getent passwd")
        }
        user = number
      case "--networks":
        settings.networks = try Self.networks(Self.value(of: argument, in: &rest), of: argument)
      case "--vip-networks":
        let text = try Self.value(of: argument, in: &rest)
        settings.vipNetworks = text == "none" ? [] : try Self.networks(text, of: argument)
      case "--deny":
        for name in try Self.value(of: argument, in: &rest).split(separator: ",") {
          switch name {
          case "direct": settings.allowsDirectMode = false
          case "local-backends": settings.allowsLocalRegistrations = false
          case _: throw SystemError(message: "--deny \(name): use direct, local-backends or both")
          }
        }
      case "--forwarding":
        settings.forwarding = try Self.families(Self.value(of: argument, in: &rest))
      case _ where wantsClean && IPAddress(argument) != nil:
        IPAddress(argument).map { addresses.append($0) }
      case _: throw SystemError(message: "unknown option \(argument); see --help")
      }
    }
    if wantsClean {
      guard socket == nil, user == nil else {
        throw SystemError(message: "--clean takes only addresses, and no other option")
      }
      mode = .clean(addresses)
      return
    }
    guard let socket else { throw SystemError(message: "--socket PATH is required; see --help") }
    settings.user = user ?? 0
    mode = .serve(socket: socket, settings)
  }

  private static func unpin(_ arguments: ArraySlice<String>, socket: String?) throws(SystemError)
    -> RunMode
  {
    let addresses = arguments.compactMap { IPAddress($0) }
    guard arguments == ["all"] || !addresses.isEmpty && addresses.count == arguments.count else {
      throw SystemError(message: "--unpin comes last, and takes service addresses or all")
    }
    return .unpin(addresses.isEmpty ? nil : addresses, socket: socket ?? "/run/quoin/vipguard.sock")
  }

  /// Parses a user ID or name. `uid_t.max` is rejected because chown(2) reserves it.
  private static func user(_ text: String) -> uid_t? {
    if let number = uid_t(text) { return number < uid_t.max ? number : nil }
    return getpwnam(text)?.pointee.pw_uid
  }

  private static func families(_ text: String) throws(SystemError) -> [IPAddress.Family] {
    switch text {
    case "ipv4": [.v4]
    case "ipv6": [.v6]
    case "ipv4,ipv6", "ipv6,ipv4": [.v4, .v6]
    case _: throw SystemError(message: "--forwarding \(text): use ipv4, ipv6 or ipv4,ipv6")
    }
  }

  private static func networks(_ text: String, of flag: String) throws(SystemError) -> [IPNetwork] {
    var networks: [IPNetwork] = []
    for argument in text.split(separator: ",", omittingEmptySubsequences: false) {
      guard let network = IPNetwork(String(argument)) else {
        throw SystemError(
          message: "\(flag): \"\(argument)\" is not a network such as 10.77.0.0/24")
      }
      networks.append(network)
    }
    return networks
  }

  private static func value(
    of flag: String, in rest: inout ArraySlice<String>
  ) throws(SystemError) -> String {
    guard let value = rest.popFirst(), !value.isEmpty else {
      throw SystemError(message: "\(flag) needs a value")
    }
    return value
  }
}

extension CommandLineOptions {
  static let usage = """
    vipguard: hold virtual IPs for one kvnode, and release them if it stops renewing

    usage: vipguard --socket PATH [--uid USER] [--networks LIST]
                    [--vip-networks LIST] [--forwarding LIST] [--deny LIST]
           vipguard --clean [ADDRESS ...]
           vipguard [--socket PATH] --unpin ADDRESS ... | all
           vipguard --hold UNIT    used by the units that kvctl setup --unit writes
           vipguard --no-routing LIST [INTERFACE ...]
                                   used by the unit of kvctl setup --balancer
           vipguard --version

      --socket PATH    Unix socket for kvnode. Only USER and root may connect.
      --uid USER       Name or ID of the user that runs kvnode. Default: root.
      --networks LIST  Networks allowed for service addresses, such as
                       10.77.0.0/24,fd77::/64. Default: none.
      --vip-networks LIST
                       Networks allowed for the cluster's VIP, or none.
                       Default: any address.
      --forwarding LIST
                       Keep the sysctls that load balancers need enabled, for
                       ipv4, ipv6 or ipv4,ipv6. Default: change no sysctl.
      --deny LIST      Forbid direct (load balancers in direct mode) or local-backends
                       (registered backends on this host's addresses). Default: neither.
      --clean          Remove the addresses and nftables rules that a killed
                       vipguard left behind (default: all), and exit. Those of a
                       running vipguard, and pinned addresses, are skipped.
      --unpin          Remove pinned addresses from this host, stop their units,
                       and exit. For a host that has left its cluster. Stop
                       kvnode and vipguard first.
    """
}
