import Determinism
import Glibc
import LinuxNetwork
import NetworkTypes

/// A network segment of a few hosts in network namespaces owned by this process. It uses the real
/// kernel, is invisible from outside, and disappears with its last descriptor, even after a crash.
///
/// Host N has 10.77.0.N and fd77::N on its `eth0`. All hosts are attached to one bridge.
final class NamespaceLab {
  struct SetupError: Error, CustomStringConvertible {
    let description: String
  }

  /// The descriptors of the namespaces; the last is the bridge's.
  private let namespaces: [Int32]
  let hosts: [LabHost]

  static let isSupported = geteuid() == 0 && access("/proc/self/ns/net", R_OK) == 0

  /// False when the kernel has no nf_tables, or not its inet and arp families.
  static func supportsNFTables() async throws -> Bool {
    do {
      return try await run(hosts: 1) { lab in
        try lab.hosts[0].withNamespace {
          guard let address = IPAddress("10.77.0.100") else { return false }
          try GuardRuleset(NFTablesSocket()).install(
            [.init(address, isFullFence: true)], replacing: true)
          return true
        }
      }
    } catch NetworkError.unsupported {
      return false
    }
  }

  private init(hostCount: Int) throws {
    var namespaces: [Int32] = []
    for _ in 0...hostCount {
      namespaces.append(try NetworkNamespace.createAndEnter())
    }
    self.namespaces = namespaces
    hosts = (0..<hostCount).map { LabHost(number: $0 + 1, namespace: namespaces[$0]) }
    // The thread is in the last namespace: the bridge's.
    var commands = ["link add br0 type bridge mcast_snooping 0", "link set br0 up"]
    for host in hosts {
      let namespacePath = "/proc/\(getpid())/fd/\(host.namespace)"
      commands.append("link add port\(host.number) type veth peer name eth0 netns \(namespacePath)")
      commands.append("link set port\(host.number) master br0 up")
    }
    try Self.ip(commands)
    for host in hosts {
      try host.withNamespace {
        _ = try Self.ip([
          "link set lo up", "link set eth0 up",
          // The generated link-local address is tentative for one or two seconds. Without another,
          // the host could not resolve the next hop of a forwarded packet until then.
          "address add fe80::\(host.number)/64 dev eth0 nodad",
          "address add 10.77.0.\(host.number)/24 dev eth0",
          "address add fd77::\(host.number)/64 dev eth0 nodad",
        ])
      }
    }
    // Links and routes become usable some time after ip(8) returns.
    for (one, other) in zip(hosts, hosts.dropFirst()) {
      for address in other.addresses {
        let isReachable = try Self.wait(upTo: 3000) { try one.canReach(address) }
        guard isReachable != nil else {
          throw SetupError(description: "\(address) is not reachable")
        }
      }
    }
  }

  deinit {
    for namespace in namespaces { close(namespace) }
  }

  /// Runs `body` with a lab of `hosts` hosts. It uses a dedicated thread so that entering a
  /// namespace does not affect other tasks.
  static func run<Result: Sendable>(
    hosts: Int, _ body: @escaping @Sendable (NamespaceLab) throws -> Result
  ) async throws -> Result {
    try await withCheckedThrowingContinuation { continuation in
      DedicatedThread.start {
        let result = Swift.Result {
          try NetworkNamespace.restoringCurrent { try body(NamespaceLab(hostCount: hosts)) }
        }
        continuation.resume(with: result)
      }
    }
  }

  /// Also parses an address for `body`.
  static func run(
    hosts: Int, _ address: String,
    _ body: @escaping @Sendable (NamespaceLab, IPAddress) throws -> Void
  ) async throws {
    try await run(hosts: hosts) { try body($0, require(IPAddress(address))) }
  }

  /// Simulates unplugging the host's cable. Its interface stays administratively up.
  func unplug(_ host: LabHost) throws { try bridge(["link set port\(host.number) down"]) }
  func plug(_ host: LabHost) throws { try bridge(["link set port\(host.number) up"]) }

  /// Gives the host another interface on the same segment.
  func addInterface(_ name: String, to host: LabHost) throws {
    let namespacePath = "/proc/\(getpid())/fd/\(host.namespace)"
    try bridge([
      "link add second\(host.number) type veth peer name \(name) netns \(namespacePath)",
      "link set second\(host.number) master br0 up",
    ])
    try host.ip("link set \(name) up")
  }

  private func bridge(_ commands: [String]) throws {
    try LabHost(number: 0, namespace: namespaces[hosts.count]).ip(commands)
  }

  /// Runs ip(8) commands in the calling thread's namespace. Only tests may depend on ip(8). Returns
  /// the output if `reading` is true.
  @discardableResult
  static func ip(_ commands: [String], reading: Bool = false) throws -> String {
    try spawn(["ip", "-batch", "-"], commands, reading: reading)
  }

  /// Runs a program that reads `commands` from its standard input.
  static func spawn(_ program: [String], _ commands: [String], reading: Bool) throws -> String {
    let input = try TextPipe(commands.joined(separator: "\n") + "\n")
    let output = try TextPipe("")
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    posix_spawn_file_actions_adddup2(&actions, input.readEnd, 0)
    if reading { posix_spawn_file_actions_adddup2(&actions, output.writeEnd, 1) }
    var child: pid_t = 0
    let arguments: [UnsafeMutablePointer<CChar>?] =
      program.map { strdup($0) }
    defer { for argument in arguments { free(argument) } }
    let code = posix_spawnp(&child, program[0], &actions, nil, arguments + [nil], nil)
    guard code == 0 else { throw SetupError(description: "no \(program[0]): \(code)") }
    var status: Int32 = 0
    guard waitpid(child, &status, 0) == child, status == 0 else {
      throw SetupError(description: "\(program[0]) refused one of \(commands)")
    }
    return output.contents()
  }

  /// Unwraps `value` or throws. `#require` cannot find the current test from a dedicated thread.
  static func require<Value>(_ value: Value?) throws -> Value {
    guard let value else { throw SetupError(description: "there is no \(Value.self)") }
    return value
  }

  /// Throws unless `condition` holds, for the same reason.
  func check(_ condition: Bool, _ expectation: String, line: Int = #line) throws {
    if !condition { throw SetupError(description: "line \(line): expected that \(expectation)") }
  }

  /// Polls until `condition` holds. Returns the elapsed milliseconds, or nil on timeout.
  static func wait(
    upTo milliseconds: UInt64, for condition: () throws -> Bool
  ) rethrows -> UInt64? {
    let start = BootClock.now()
    while true {
      if try condition() { return BootClock.now().since(start).milliseconds }
      if BootClock.now().since(start).milliseconds >= milliseconds { return nil }
      usleep(2000)
    }
  }
}
