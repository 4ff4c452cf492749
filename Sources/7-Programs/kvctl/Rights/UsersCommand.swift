internal import ArgumentParser
internal import JSONText
internal import KeyValueClient

struct UsersCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "user", abstract: "Who may come in, and with which roles.",
    subcommands: [
      List.self, Add.self, Remove.self, Password.self, Grant.self, Revoke.self,
    ], defaultSubcommand: List.self)

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Shows the users and their roles.")

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let document = try await connection.client().rightsDocument("/v1/users")
      var printer = Printer()
      switch output.format {
      case .json: try printer.line(document)
      case .simple: for user in try RightsDocument(document).users { try printer.line(user.name) }
      case .table:
        var table = Table([("USER", .left), ("ROLES", .left), ("SIGNS IN WITH", .left)])
        for user in try RightsDocument(document).users {
          table.add([
            user.name, user.roles.joined(separator: ", "),
            user.hasPassword ? "password" : "certificate",
          ])
        }
        for line in table.lines { try printer.line(line) }
      }
      try printer.flush()
    }
  }

  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Adds a user, and asks for a password.")

    @Argument(help: "What the user is called.") var name: String
    @Option(help: ArgumentHelp("A role that the user gets; may be repeated.", valueName: "role"))
    var role: [String] = []
    @Option(help: ArgumentHelp("Read the password from this file.", valueName: "path"))
    var passwordFile: String?
    @Flag(help: "Let the user in by certificate alone.") var noPassword = false
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      let client = try connection.client()
      var members: [(StaticString, String)] = [("name", name)]
      if !noPassword {
        members.append(("password", try SignIn.newPassword(of: name, passwordFile)))
      }
      let body = JSONBody.text(members, roles: role)
      try await client.changeRights(.post, "/v1/users", Array(body.utf8))
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Removes a user; open watches end.")

    @Argument(help: "The user.") var name: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().changeRights(.delete, RightsPath.of("users", name))
    }
  }

  struct Password: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "passwd", abstract: "Gives a user another password; tokens end.")

    @Argument(help: "The user.") var name: String
    @Option(help: ArgumentHelp("Read the password from this file.", valueName: "path"))
    var passwordFile: String?
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      let client = try connection.client()
      let body = JSONBody.text([("password", try SignIn.newPassword(of: name, passwordFile))])
      try await client.changeRights(
        .post, RightsPath.of("users", name) + "/password", Array(body.utf8))
    }
  }

  struct Grant: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Gives a user a role.")

    @Argument(help: "The user.") var name: String
    @Argument(help: "The role.") var role: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().changeRights(
        .post, RightsPath.of("users", name) + "/grant",
        Array(JSONBody.text([("role", role)]).utf8))
    }
  }

  struct Revoke: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Takes a role from a user.")

    @Argument(help: "The user.") var name: String
    @Argument(help: "The role.") var role: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().changeRights(
        .post, RightsPath.of("users", name) + "/revoke",
        Array(JSONBody.text([("role", role)]).utf8))
    }
  }
}
