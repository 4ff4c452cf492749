internal import ArgumentParser
internal import BinaryCodec
internal import JSONText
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
      let document = try await connection.client().rightsDocument("/v1/roles")
      var printer = Printer()
      switch output.format {
      case .json: try printer.line(document)
      case .simple: for role in try RightsDocument(document).roles { try printer.line(role.name) }
      case .table:
        var table = Table([("ROLE", .left), ("MAY", .left), ("KEYS", .left)])
        for role in try RightsDocument(document).roles {
          if role.permissions.isEmpty { table.add([role.name, "", ""]) }
          for permission in role.permissions {
            table.add([role.name, permission.access, permission.keys])
          }
        }
        for line in table.lines { try printer.line(line) }
      }
      try printer.flush()
    }
  }

  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Adds a role, which may do nothing yet.")

    @Argument(help: "What the role is called.") var name: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().changeRights(
        .post, "/v1/roles", Array(JSONBody.text([("name", name)]).utf8))
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Removes a role; all users lose it.")

    @Argument(help: "The role.") var name: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().changeRights(.delete, RightsPath.of("roles", name))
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
      guard ["read", "write", "readwrite"].contains(access) else {
        throw CommandFailure("say read, write or readwrite, not '\(access)'", status: .usage)
      }
      let body = JSONBody.text([("access", access)], keys: keys.members)
      try await connection.client().changeRights(
        .post, RightsPath.of("roles", name) + "/permit", Array(body.utf8))
    }
  }

  struct Forbid: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Takes back what was permitted for exactly these keys.")

    @Argument(help: "The role.") var name: String
    @OptionGroup var keys: KeysOfRole
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().changeRights(
        .post, RightsPath.of("roles", name) + "/forbid",
        Array(JSONBody.text([], keys: keys.members).utf8))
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

  var members: [(StaticString, Bytes)] {
    if prefix { return [("prefix", key.bytes)] }
    if let end { return [("start", key.bytes), ("end", end.bytes)] }
    return [("key", key.bytes)]
  }
}
