internal import ArgumentParser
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
      let (users, document) = try await connection.client().usersDocument()
      var printer = Printer()
      switch output.format {
      case .json: try printer.line(document)
      case .simple: for user in users { try printer.line(user.name) }
      case .table:
        var table = Table([("USER", .left), ("ROLES", .left), ("SIGNS IN WITH", .left)])
        for user in users {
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
      let password = noPassword ? nil : try SignIn.newPassword(of: name, passwordFile)
      try await client.addUser(name, password: password, roles: role)
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Removes a user; open watches end.")

    @Argument(help: "The user.") var name: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().removeUser(name)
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
      try await client.setPassword(SignIn.newPassword(of: name, passwordFile), ofUser: name)
    }
  }

  struct Grant: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Gives a user a role.")

    @Argument(help: "The user.") var name: String
    @Argument(help: "The role.") var role: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().grantRole(role, toUser: name)
    }
  }

  struct Revoke: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Takes a role from a user.")

    @Argument(help: "The user.") var name: String
    @Argument(help: "The role.") var role: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().revokeRole(role, fromUser: name)
    }
  }
}
