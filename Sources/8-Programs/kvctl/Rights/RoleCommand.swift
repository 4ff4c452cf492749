internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient

struct RoleCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "role", abstract: "What users may do with which keys.",
    subcommands: [List.self, Add.self, Remove.self, Permit.self, Forbid.self],
    defaultSubcommand: List.self)

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Shows the roles and what they may do.")

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let (roles, document) = try await connection.client().rolesDocument()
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
      abstract: "Adds a role, which may do nothing yet.")

    @Argument(help: "What the role is called.") var name: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().addRole(name)
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Removes a role; all users lose it.")

    @Argument(help: "The role.") var name: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().removeRole(name)
    }
  }

  struct Permit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Lets a role read or write keys.",
      discussion: "kvctl role permit web readwrite shop/ --prefix")

    @Argument(help: "The role.") var name: String
    @Argument(help: "read, write or readwrite.") var access: String
    @OptionGroup var keys: KeysOfRole
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      guard let access = Permission.Access(text: access) else {
        throw CommandFailure("say read, write or readwrite, not '\(access)'", status: .usage)
      }
      try await connection.client().grantPermission(access, on: keys.range, toRole: name)
      if keys.range.end == .single, let last = keys.key.bytes.last, "*/".utf8.contains(last) {
        Terminal.complain(
          "this permits one key only; for all keys that begin with a prefix, pass it without `*` "
            + "and add --prefix")
      }
    }
  }

  struct Forbid: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Takes back what was permitted for exactly these keys.")

    @Argument(help: "The role.") var name: String
    @OptionGroup var keys: KeysOfRole
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().revokePermission(on: keys.range, fromRole: name)
    }
  }
}

/// Which keys a role is permitted.
struct KeysOfRole: ParsableArguments {
  @Argument(help: "The key.") var key: KeyText
  @Flag(help: "All keys that begin so; an empty key means all there are.") var prefix = false
  @Option(help: ArgumentHelp("All keys from the first up to this one.", valueName: "key"))
  var end: KeyText?

  func validate() throws {
    guard !prefix || end == nil else {
      throw ValidationError("--prefix and --end exclude each other.")
    }
  }

  var range: KeyRange {
    if prefix { return .prefix(key.bytes) }
    return KeyRange(start: key.bytes, end: end.map { .before($0.bytes) } ?? .single)
  }
}
