import AddressGuard
import Glibc
import NetworkTypes

/// The command line.
struct Flags: Equatable {
  enum Task: Equatable {
    case serve(socket: String, user: uid_t, networks: [IPNetwork])
    /// Remove what earlier guards left of these addresses, or of all when none is named, and end.
    case clean([IPAddress])
    /// Run this systemd unit under the lease of the kvnode on standard input.
    case hold(String)
    case help, version
  }

  let task: Task
  /// `--negative-control`: no gate, no end of the address, no question before it is taken. No usage
  /// tells of it: it breaks the promise of this program, so that tests see whether they notice.
  let isNegativeControl: Bool

  static let usage = """
    vipguard: hold virtual IPs for one kvnode, and release them if it stops renewing

    usage: vipguard --socket PATH [--uid USER] [--networks LIST]
           vipguard --clean [ADDRESS ...]
           vipguard --hold UNIT    used by the units that kvctl setup --unit writes
           vipguard --version

      --socket PATH    Unix socket for kvnode. Only USER and root may connect.
      --uid USER       Name or ID of the user that runs kvnode. Default: root.
      --networks LIST  Networks allowed for service addresses, such as
                       10.77.0.0/24,fd77::/64. Default: none.
      --clean          Remove the addresses and nftables rules that a killed
                       vipguard left behind (default: all), and exit. Do not use
                       it on addresses that a running vipguard holds.
    """

  init(_ arguments: [String]) throws(SystemFault) {
    var socket: String?
    var user: uid_t?
    var networks: [IPNetwork] = []
    var wantsClean = false
    var addresses: [IPAddress] = []
    isNegativeControl = arguments.contains("--negative-control")
    var rest = arguments.dropFirst().filter { $0 != "--negative-control" }[...]
    while let word = rest.popFirst() {
      switch word {
      case "--help", "-h":
        task = .help
        return
      case "--version":
        task = .version
        return
      case "--hold":
        task = .hold(try Self.value(of: word, in: &rest))
        return
      case "--clean": wantsClean = true
      case "--socket": socket = try Self.value(of: word, in: &rest)
      case "--uid":
        let text = try Self.value(of: word, in: &rest)
        guard let number = Self.user(text) else {
          throw SystemFault(sentence: "--uid \(text): no such user, see getent passwd")
        }
        user = number
      case "--networks": networks = try Self.networks(try Self.value(of: word, in: &rest))
      case _ where wantsClean && IPAddress(word) != nil:
        IPAddress(word).map { addresses.append($0) }
      case _: throw SystemFault(sentence: "unknown option \(word); see --help")
      }
    }
    if wantsClean {
      guard socket == nil, user == nil else {
        throw SystemFault(sentence: "--clean takes only addresses, and no other option")
      }
      task = .clean(addresses)
      return
    }
    guard let socket else { throw SystemFault(sentence: "--socket PATH is required; see --help") }
    task = .serve(socket: socket, user: user ?? 0, networks: networks)
  }

  /// A number, or a name that has one. The largest stands for nobody in chown(2).
  private static func user(_ text: String) -> uid_t? {
    if let number = uid_t(text) { return number < uid_t.max ? number : nil }
    return getpwnam(text)?.pointee.pw_uid
  }

  private static func networks(_ text: String) throws(SystemFault) -> [IPNetwork] {
    var networks: [IPNetwork] = []
    for word in text.split(separator: ",", omittingEmptySubsequences: false) {
      guard let network = IPNetwork(String(word)) else {
        throw SystemFault(sentence: "--networks: \"\(word)\" is not a network such as 10.77.0.0/24")
      }
      networks.append(network)
    }
    return networks
  }

  private static func value(
    of flag: String, in rest: inout ArraySlice<String>
  ) throws(SystemFault) -> String {
    guard let value = rest.popFirst(), !value.isEmpty else {
      throw SystemFault(sentence: "\(flag) needs a value")
    }
    return value
  }
}
