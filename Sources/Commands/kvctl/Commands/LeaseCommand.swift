internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

struct LeaseCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "lease", abstract: "Grant, renew and revoke leases.",
    subcommands: [
      LeaseGrantCommand.self, LeaseRenewCommand.self, LeaseKeepAliveCommand.self,
      LeaseRevokeCommand.self, LeaseListCommand.self,
      LeaseGetCommand.self,
    ])
}

/// A lease ID on the command line: a positive decimal number.
struct LeaseIDArgument: ExpressibleByArgument, Sendable {
  let id: LeaseID

  init?(argument: String) {
    guard let number = UInt64(argument), number > 0 else { return nil }
    id = LeaseID(number)
  }
}

struct LeaseGrantCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "grant", abstract: "Grant a lease and print its ID.",
    discussion: """
      Attach keys with kvctl put --lease. They are deleted when the lease expires or is revoked.

      Examples:
        kvctl lease grant 30s
      """)

  @Argument(help: "Time to live (TTL) after each renewal: 10s, 5m, 1h.")
  var ttl: DurationArgument
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    try await connection.client(dialer: Dialer()).grantLease(ttl.duration).print(as: output.format)
  }
}

struct LeaseRenewCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "renew", abstract: "Renew a lease once, resetting its TTL.",
    discussion: """
      Exits with 3 if the lease has expired or been revoked.

      Examples:
        kvctl lease renew 42
      """)

  @Argument(help: "Lease ID.")
  var lease: LeaseIDArgument
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    try await connection.client(dialer: Dialer()).renewLease(lease.id).print(as: output.format)
  }
}

struct LeaseKeepAliveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "keep", abstract: "Keep a lease alive until Ctrl-C.",
    discussion: """
      After Ctrl-C, the lease is left to expire. Exits with 3 if the lease is lost before then.

      Examples:
        kvctl lease keep 42
      """)

  @Argument(help: "Lease ID.")
  var lease: LeaseIDArgument
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let held = try await connection.client(dialer: Dialer()).keepLease(lease.id)
    try output.print { $0.member("lease", lease.id.number) }
    await held.untilLost()
    if let error = held.renewalError, error.code != .leaseNotFound {
      throw CommandFailure(
        "lease \(lease.id.number) could not be renewed in time: \(error.message)",
        status: .negative, cause: error.cause
      )
    }
    throw CommandFailure("lease \(lease.id.number) has expired or was revoked", status: .negative)
  }
}

struct LeaseRevokeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "revoke", abstract: "Revoke a lease and delete its keys.",
    discussion: """
      Exits with 3 if the lease has already expired or been revoked.

      Examples:
        kvctl lease revoke 42
      """)

  @Argument(help: "Lease ID.")
  var lease: LeaseIDArgument
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    try await connection.client(dialer: Dialer()).revokeLease(lease.id)
    try output.print { $0.member("lease", lease.id.number) }
  }
}

struct LeaseListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "ls", abstract: "List active leases.",
    discussion: """
      Examples:
        kvctl lease ls -o table
      """,
    aliases: ["list"])

  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let leases = try await connection.client(dialer: Dialer()).leases()
    var printer = Printer()
    switch output.format {
    case .simple: for lease in leases { try printer.line("\(lease.id.number)") }
    case .json: for lease in leases { try printer.line(lease.json(withKeys: false)) }
    case .table:
      var table = Table([("LEASE", .right), ("TTL", .right), ("LEFT", .right)])
      for lease in leases {
        table.add(["\(lease.id.number)", lease.ttlText, NumberFormat.seconds(lease.secondsLeft)])
      }
      for line in table.lines { try printer.line(line) }
    }
    try printer.flush()
  }
}

struct LeaseGetCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "get", abstract: "Show a lease's remaining TTL and attached keys.",
    discussion: """
      Exits with 3 if the lease has expired or been revoked.

      Examples:
        kvctl lease get 42
      """)

  @Argument(help: "Lease ID.")
  var lease: LeaseIDArgument
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    guard let found = try await connection.client(dialer: Dialer()).lease(lease.id) else {
      throw CommandFailure("lease \(lease.id.number) has expired or was revoked", status: .negative)
    }
    var printer = Printer()
    if output.format == .json {
      try printer.line(found.json(withKeys: true))
    } else {
      try printer.line("\(NumberFormat.seconds(found.secondsLeft)) left of \(found.ttlText)")
      for key in found.keys { try printer.line(EscapedText.string(key)) }
    }
    try printer.flush()
  }
}

extension LeaseView {
  fileprivate var ttlText: String { NumberFormat.seconds(Double(timeToLive) / 1000) }
  fileprivate var secondsLeft: Double { Double(left) / 1000 }

  /// Prints the result of a grant or renewal.
  fileprivate func print(as format: OutputFormat) throws(OutputError) {
    var printer = Printer()
    switch format {
    case .simple, .table: try printer.line("\(id.number)")
    case .json:
      try printer.line(#"{"lease":\#(id.number),"ttl_ms":\#(timeToLive)}"#)
    }
    try printer.flush()
  }

  fileprivate func json(withKeys: Bool) -> [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("lease", id.number)
    writer.member("ttl_ms", timeToLive)
    writer.member("left_ms", left)
    if withKeys {
      writer.name("keys")
      writer.beginArray()
      for key in keys {
        writer.beginObject()
        writer.member("key", data: key)
        writer.endObject()
      }
      writer.endArray()
    }
    writer.endObject()
    return writer.bytes
  }
}
