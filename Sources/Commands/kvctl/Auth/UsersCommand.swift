internal import ArgumentParser
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct UsersCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "user", abstract: "Manage users and their roles.",
    subcommands: [
      List.self, Add.self, Remove.self, Password.self, Certificate.self, RevokeTokens.self,
      Grant.self, Revoke.self,
    ], defaultSubcommand: List.self)

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "List users.",
      discussion: """
        With -o table or -o json, also shows their roles.

        Examples:
          kvctl user ls -o table
        """,
      aliases: ["list"])

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let (users, document) = try await connection.client(dialer: Dialer()).usersDocument()
      var printer = Printer()
      switch output.format {
      case .json: try printer.line(document)
      case .simple: for user in users { try printer.line(user.name) }
      case .table:
        var table = Table([("USER", .left), ("ROLES", .left), ("AUTHENTICATION", .left)])
        for user in users {
          let overlap = user.overlapEnd.map { "; old one until \(LogTime(milliseconds: $0).utc)" }
          table.add([
            user.name, user.roles.joined(separator: ", "),
            user.hasPassword ? "password" + (overlap ?? "") : "certificate",
          ])
        }
        for line in table.lines { try printer.line(line) }
      }
      try printer.flush()
    }
  }

  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Create a user.",
      discussion: """
        Prompts for a password unless --password-file or --no-password is given.

        Examples:
          kvctl user add ann --role web
          kvctl user add backup --role root --no-password
        """)

    @Argument(help: "User name.") var name: String
    @Option(help: ArgumentHelp("Role to grant. Can be repeated.", valueName: "role"))
    var role: [String] = []
    @Option(help: ArgumentHelp("Read the password from this file.", valueName: "path"))
    var passwordFile: String?
    @Flag(help: "Authenticate this user by client certificate (mTLS) only.") var noPassword = false
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      let password = noPassword ? nil : try CredentialResolver.newPassword(of: name, passwordFile)
      try await client.addUser(name, password: password, roles: role)
      try output.print {
        $0.member("name", name)
        $0.member("roles", role)
      }
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Delete a user and cancel their watches.",
      discussion: """
        Examples:
          kvctl user rm ann
        """,
      aliases: ["remove"])

    @Argument(help: "User name.") var name: String
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      try await connection.client(dialer: Dialer()).removeUser(name)
      try output.print { $0.member("name", name) }
    }
  }

  struct Grant: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Grant a role to a user.",
      discussion: """
        Examples:
          kvctl user grant ann web
        """)

    @Argument(help: "User name.") var name: String
    @Argument(help: "Role name.") var role: String
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      try await connection.client(dialer: Dialer()).grantRole(role, toUser: name)
      try output.print { $0.member("name", name) }
    }
  }

  struct Revoke: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Revoke a role from a user.",
      discussion: """
        Examples:
          kvctl user revoke ann web
        """)

    @Argument(help: "User name.") var name: String
    @Argument(help: "Role name.") var role: String
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      try await connection.client(dialer: Dialer()).revokeRole(role, fromUser: name)
      try output.print { $0.member("name", name) }
    }
  }
}
