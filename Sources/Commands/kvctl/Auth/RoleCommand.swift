internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

struct RoleCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "role", abstract: "Manage RBAC roles and their permissions.",
    subcommands: [List.self, Add.self, Remove.self, Permit.self, Forbid.self],
    defaultSubcommand: List.self)

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "List roles.",
      discussion: """
        With -o table or -o json, also shows their permissions.

        Examples:
          kvctl role ls -o table
        """,
      aliases: ["list"])

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let (roles, document) = try await connection.client(dialer: Dialer()).rolesDocument()
      var printer = Printer()
      switch output.format {
      case .json: try printer.line(document)
      case .simple: for role in roles { try printer.line(role.name) }
      case .table:
        var table = Table([("ROLE", .left), ("MAY", .left), ("KEYS", .left)])
        for role in roles {
          if role.permissions.isEmpty { table.add([role.name, "", ""]) }
          for permission in role.permissions {
            table.add([role.name, permission.access.text, Self.text(of: permission.range)])
          }
        }
        for line in table.lines { try printer.line(line) }
      }
      try printer.flush()
    }

    static func text(of range: KeyRange) -> String {
      let start = EscapedText.string(range.start)
      return switch range.end {
      case .single: start
      case _ where range == .prefix(range.start): start.isEmpty ? "all" : "\(start)…"
      case .unbounded: "from \(start)"
      case .before(let end): "from \(start) up to \(EscapedText.string(end))"
      }
    }
  }

  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Create a role with no permissions.",
      discussion: """
        Examples:
          kvctl role add web
        """)

    @Argument(help: "Role name.") var name: String
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      try await connection.client(dialer: Dialer()).addRole(name)
      try output.print { $0.member("name", name) }
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Delete a role and revoke it from all users.",
      discussion: """
        Examples:
          kvctl role rm web
        """,
      aliases: ["remove"])

    @Argument(help: "Role name.") var name: String
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      try await connection.client(dialer: Dialer()).removeRole(name)
      try output.print { $0.member("name", name) }
    }
  }

  struct Permit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Grant a role permission on a key, prefix or range.",
      discussion: """
        Examples:
          kvctl role permit web readwrite shop/ --prefix
          kvctl role permit web read config/motd
          kvctl role permit audit read "" --prefix --all
        """)

    @Argument(help: "Role name.") var name: String
    @Argument(help: "Permission type: read, write or readwrite.") var access: String
    @OptionGroup var keys: PermissionRangeArguments
    @Flag(help: "Allow an empty prefix, or a range that is open at either end.") var all = false
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func validate() throws { try keys.selection.confirm(all: all, to: "grant access to") }

    func run() async throws {
      guard let access = Permission.Access(text: access) else {
        throw CommandFailure(
          "the permission must be read, write or readwrite, not '\(access)'", status: .usage)
      }
      try await connection.client(dialer: Dialer()).grantPermission(
        access, on: keys.selection.range, toRole: name)
      if try keys.selection.range.end == .single, let last = keys.key.bytes.last,
        "*/".utf8.contains(last)
      {
        Terminal.printError(
          "this grants access to one key only; for all keys that begin with a prefix, pass "
            + "it without `*` and add --prefix")
      } else if keys.prefix, keys.key.bytes.last == UInt8(ascii: "*") {
        Terminal.printError("a prefix is literal, so this grants only keys that contain the `*`")
      }
      try output.print { $0.member("name", name) }
    }
  }

  struct Forbid: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Revoke a permission from a role.",
      discussion: """
        The key, prefix or range must match the granted one exactly.

        Examples:
          kvctl role forbid web shop/ --prefix
        """)

    @Argument(help: "Role name.") var name: String
    @OptionGroup var keys: PermissionRangeArguments
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      try await connection.client(dialer: Dialer()).revokePermission(
        on: keys.selection.range, fromRole: name)
      try output.print { $0.member("name", name) }
    }
  }
}

/// The key, prefix or range that a permission covers.
struct PermissionRangeArguments: ParsableArguments {
  @Argument(help: "Key, prefix or first key of the range.") var key: KeyArgument
  @Flag(help: "Treat the key as a prefix.") var prefix = false
  @Option(help: ArgumentHelp("End of the range (exclusive).", valueName: "key"))
  var end: KeyArgument?

  func validate() throws {
    guard !prefix || end == nil else {
      throw ValidationError("--prefix and --end are mutually exclusive.")
    }
  }

  var selection: KeySelection {
    get throws {
      if prefix { return try KeySelection(prefix: key) }
      return try end == nil ? KeySelection(key: key) : KeySelection(start: key, end: end)
    }
  }
}
