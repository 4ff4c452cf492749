internal import ArgumentParser
internal import Glibc
internal import KeyValueClient

struct LockCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "lock", abstract: "Runs a command while it has a lock.",
    discussion: """
      kvctl lock nightly --wait 10m -- ./report

      The exit status is the command's; 3 when the lock was not free in time, or was lost. The \
      command and all its descendants are ended before the lock is released or can expire, and \
      when kvctl is told to stop: with SIGTERM or that signal, then with SIGKILL.

      QUOIN_LOCK says which lock it is and whose turn. A write that shows it is refused once the \
      lock is somebody else's: kvctl put --lock "$QUOIN_LOCK" KEY VALUE, or curl -H "If-Lock: \
      $QUOIN_LOCK". QUOIN_TOKEN is the number in it, which grows from holder to holder.

      Without a command it prints QUOIN_LOCK and keeps the lock until Ctrl-C.
      """)

  @Argument(help: "The name of the lock, with escapes.")
  var name: KeyText
  @OptionGroup var holding: HoldingOptions
  @Option(help: "So many may have it at a time. All who ask must say the same.")
  var slots = 1
  @OptionGroup var stop: StopOptions
  @OptionGroup var connection: ConnectionOptions
  @Argument(parsing: .postTerminator, help: "What to run.")
  var command: [String] = []

  func validate() throws {
    try HoldingOptions.check(name)
    guard (1...1000).contains(slots) else { throw ValidationError("--slots is from 1 to 1000.") }
  }

  func run() async throws {
    let request = LockRequest(
      timeToLive: holding.ttl.duration, wait: holding.patience, slots: slots)
    let lock = try await connection.client().lock(name.bytes, request)
    try await stop.run(command, holding: lock)
  }
}

struct ElectCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "elect",
    abstract: "Stands for election, and runs a command while it leads.",
    discussion: """
      kvctl elect scheduler "$(hostname)" -- ./scheduler

      Others read VALUE as the leader's. Everything else is as with kvctl lock. Without a command \
      it leads until Ctrl-C.
      """)

  @Argument(help: "The name of the election, with escapes.")
  var name: KeyText
  @Argument(help: "What the leader has to say: its address, for example.")
  var value: String
  @OptionGroup var holding: HoldingOptions
  @OptionGroup var stop: StopOptions
  @OptionGroup var connection: ConnectionOptions
  @Argument(parsing: .postTerminator, help: "What to run.")
  var command: [String] = []

  func validate() throws { try HoldingOptions.check(name) }

  func run() async throws {
    let request = LockRequest(timeToLive: holding.ttl.duration, wait: holding.patience)
    let leadership = try await connection.client().campaign(
      name.bytes, value: value, request)
    try await stop.run(command, holding: leadership)
  }
}

/// How long to wait for a lock, and how long it lasts without news of its holder.
struct HoldingOptions: ParsableArguments {
  @Option(help: "How long it is kept when nothing is heard of this kvctl.")
  var ttl = TimeText(.seconds(10))
  @Option(help: "How long to wait for its turn, 0 to try once; else as long as it takes.")
  var wait: WaitText?

  static func check(_ name: KeyText) throws {
    guard name.bytes.isEmpty else { return }
    throw ValidationError("The name is empty: is a variable not set?")
  }

  func validate() throws {
    guard ttl.duration >= .seconds(1) else { throw ValidationError("--ttl is at least 1s.") }
  }

  /// A year is as long as it takes.
  var patience: Duration { wait?.duration ?? .seconds(365 * 86_400) }
}
