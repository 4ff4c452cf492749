internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import Glibc
internal import KeyValueClient

struct LockCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "lock", abstract: "Run a command while holding a distributed lock.",
    discussion: """
      Exits with the command's status, or with 3 if the lock was not acquired in time or was lost.

      Before the lock is released or can expire, kvctl sends SIGTERM to the command and all its \
      child processes. If kvctl receives a stop signal, it forwards that signal instead. \
      Processes still running after --kill-after get SIGKILL.

      The command receives the fencing token in the environment variable QUOIN_TOKEN. The token \
      increases with each new lock holder. QUOIN_LOCK contains the lock name and the token.

      To fence a write, use kvctl put --lock "$QUOIN_LOCK", or the If-Lock HTTP header. The write \
      is rejected if the lock has passed to another holder.

      Without a command, prints the value of QUOIN_LOCK and holds the lock until Ctrl-C.

      The lock records your user name, host and process ID, which kvctl locks shows.

      Examples:
        kvctl lock nightly --wait 10m -- ./report
        kvctl lock builds --slots 4 -- make
      """)

  @Argument(help: "Lock name (accepts escapes such as \\xHH).")
  var name: KeyArgument
  @OptionGroup var holding: LockOptions
  @Option(help: "Number of concurrent holders (a semaphore). All clients must use the same number.")
  var slots = 1
  @OptionGroup var stop: ChildTerminationOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions
  @Argument(parsing: .postTerminator, help: "Command to run, after --.")
  var command: [String] = []

  func validate() throws {
    try LockOptions.check(name, command: command)
    guard (1...1000).contains(slots) else {
      throw ValidationError("--slots must be between 1 and 1000.")
    }
  }

  func run() async throws {
    let (client, owner) = (try connection.client(dialer: Dialer()), Self.owner)
    let request = LockRequest(
      timeToLive: holding.ttl.duration, wait: holding.timeout, slots: slots,
      value: slots == 1 ? owner : [])
    let lock = try await client.lock(name.bytes, request)
    if slots > 1 {
      // The description is only for `kvctl locks`, so a failure must not stop the command.
      let lease = lock.lease.id
      _ = try? await client.put(LockListing.ownerKey(of: name.bytes, lease), owner, lease: lease)
    }
    try await stop.run(command, holding: lock, output: output)
  }

  private static var owner: Bytes {
    var host = [CChar](repeating: 0, count: 256)
    gethostname(&host, host.count - 1)
    let user = getpwuid(geteuid()).map { String(cString: $0.pointee.pw_name) } ?? "\(geteuid())"
    let name = host.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }
    return Bytes("\(user)@\(String(decoding: name, as: UTF8.self)) pid \(getpid())".utf8)
  }
}

struct ElectCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "elect", abstract: "Run a command while elected leader.",
    usage: "kvctl elect [<options>] <name> <value> -- [<command> ...]",
    discussion: """
      Campaigns in the named election. Once elected, publishes VALUE and runs the command. \
      Without a command, remains the leader until Ctrl-C. Exit status and signal handling are the \
      same as for kvctl lock.

      Examples:
        kvctl elect scheduler "$(hostname)" -- ./scheduler
      """)

  @Argument(help: "Election name (accepts escapes such as \\xHH).")
  var name: KeyArgument
  // Optional only so that `validate` sees a bare `kvctl elect ls`.
  @Argument(help: "Value to publish as leader, such as this host's address. Required.")
  var value: String?
  @OptionGroup var holding: LockOptions
  @OptionGroup var stop: ChildTerminationOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions
  @Argument(parsing: .postTerminator, help: "Command to run, after --.")
  var command: [String] = []

  func validate() throws {
    try LockOptions.check(name, command: command)
    if value == nil { throw ValidationError("Missing expected argument '<value>'") }
  }

  func run() async throws {
    let request = LockRequest(timeToLive: holding.ttl.duration, wait: holding.timeout)
    let leadership = try await connection.client(dialer: Dialer()).campaign(
      name.bytes, value: value ?? "", request)
    try await stop.run(command, holding: leadership, output: output)
  }
}

/// A lock's TTL and the maximum time to wait for it.
struct LockOptions: ParsableArguments {
  @Option(help: "TTL of the lease, which expires if kvctl stops renewing it.")
  var ttl = DurationArgument(.seconds(10))
  @Option(help: "Maximum time to wait, or 0 to try once. Default: no limit.")
  var wait: WaitDurationArgument?

  static func check(_ name: KeyArgument, command: [String]) throws {
    guard !name.meansList || !command.isEmpty else {
      throw ValidationError(
        "To list locks and elections, run kvctl locks; to use the name \(name), add -- COMMAND.")
    }
    guard name.bytes.isEmpty else { return }
    throw ValidationError("The lock or election name is empty; check for an unset shell variable.")
  }

  func validate() throws {
    guard ttl.duration >= .seconds(1) else { throw ValidationError("--ttl must be at least 1s.") }
  }

  /// The maximum time to wait for the lock. Without `--wait`, it is one year, which is effectively
  /// unlimited.
  var timeout: Duration { wait?.duration ?? .seconds(365 * 86_400) }
}
